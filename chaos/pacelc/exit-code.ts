import type { Matrix } from './matrix.js';

interface Outcome extends Pick<Matrix, 'violations'> {
  readonly cells: readonly Pick<Matrix['cells'][number], 'verdict' | 'availability'>[];
}

/** Returns the exit code of `npm run pacelc`: 0 if all guarantees held, 1 after a violation, 3 if undecided. */
export function exitCodeOf({ cells, violations }: Outcome): number {
  if (violations > 0 || cells.some(({ verdict }) => verdict === 'invalid')) return 1;
  // Some cells are expected to refuse every call, such as ALL during a partition, and have nothing to check.
  const served = cells.filter(({ availability }) => availability > 0);
  return served.length === 0 || served.some(({ verdict }) => verdict === 'undecided') ? 3 : 0;
}
