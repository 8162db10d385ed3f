/** Checks the figures of the capacity benchmark against their targets, and formats them. */
import { alignedTable } from '../text/aligned-table.js';
import { thousands } from '../text/number-format.js';
import type { Figure, StepName } from '../load/capacity-step.js';

export interface CapacityRow extends Partial<Figure> {
  readonly keys: number;
  readonly valueBytes: number;
  readonly step: StepName;
  /** The figure's name, or the reason why the step failed or was skipped. */
  readonly name: string;
  readonly verdict: 'pass' | 'miss' | 'no target' | 'failed' | 'skipped';
}

export function verdictOf({ value, atLeast, atMost }: Figure): CapacityRow['verdict'] {
  if (!Number.isFinite(value)) return 'failed';
  if (atLeast === undefined && atMost === undefined) return 'no target';
  return value >= (atLeast ?? -Infinity) && value <= (atMost ?? Infinity) ? 'pass' : 'miss';
}

export function capacityLine(row: CapacityRow): string {
  const [keys, bytes, ...rest] = cellsOf(row);
  return [`${keys} keys of ${bytes} bytes`, ...rest.filter((cell) => cell !== '')].join(' | ');
}

export function capacityTable(rows: readonly CapacityRow[]): string[] {
  const titles = ['Keys', 'Bytes', 'Step', 'Figure', 'Value', 'Target', 'Result'];
  return alignedTable(
    titles.map((title) => [title, ['Keys', 'Bytes', 'Value'].includes(title)]),
    rows.map(cellsOf),
  );
}

function cellsOf({ keys, valueBytes, step, name, value, atLeast, atMost, verdict }: CapacityRow): string[] {
  const target =
    (atLeast === undefined ? '' : `at least ${atLeast}`) + (atMost === undefined ? '' : `at most ${atMost}`);
  const shown = value?.toLocaleString('en-US', { maximumFractionDigits: value < 100 ? 2 : 0 }) ?? '';
  return [
    thousands(keys),
    thousands(valueBytes),
    step,
    name.replaceAll('\n', ' '),
    shown,
    target,
    verdict === 'no target' ? '' : verdict,
  ];
}
