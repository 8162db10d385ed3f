/** Planted bugs in the increments of transactions (rules T1, T7 and 26c), each with the scenario that must catch it. */
import type { Mutant } from './mutant.js';

export const COMPUTED_WRITE_MUTANTS: readonly (Mutant & { readonly scenario: string })[] = [
  {
    name: 'a duplicate lock that adds again',
    scenario: 'S19',
    file: 'core/register/mutation',
    find: 'let failure;',
    by: `let failure;
      if (draft.intent !== null && isAddition(lock.write))
        draft.intent = { ...draft.intent, write: pendingWriteOf(draft.intent.write, lock.write) };`,
  },
  {
    name: 'a refused increment that is not decided',
    scenario: 'S19 refusal',
    file: 'node/transaction/commit-call',
    find: 'const incrementFailure =',
    by: "if (typeof counter === 'string') return this.pending.answer(found); const incrementFailure =",
  },
  {
    name: 'a replayed commit that reports its own sums',
    scenario: 'S19 replay',
    file: 'node/transaction/commit-call',
    find: 'last.replayed &&',
    by: 'false &&',
  },
  {
    name: "a lock's increment logged as an operation",
    scenario: 'transaction increment on a damaged record',
    file: 'node/replica/owner-path',
    find: '&& !hasComputedWrite(mutation)',
    by: '',
  },
  {
    name: 'a plain write that queues behind waiting locks',
    scenario: 'plain write before a waiting lock',
    file: 'node/writes/waiting-write',
    find: 'startedMs: -Infinity',
    by: 'startedMs',
  },
];
