/** Planted bugs in the increments of transactions (rules T1, T7, T18, T19 and 26c), each with its scenario. */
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
    name: 'a refusal that is not confirmed',
    scenario: 'S23 cancelled lock',
    file: 'node/transaction/commit-call',
    find: 'items.length === 1',
    by: 'true',
  },
  {
    name: 'a refusal confirmed without the checks of written keys',
    scenario: 'S23 written key',
    file: 'node/transaction/commit-call',
    find: 'item.expect === null',
    by: 'item.write !== null',
  },
  {
    name: 'a refusal confirmed without evaluating the increment again',
    scenario: 'S23',
    file: 'node/transaction/refusal-check',
    find: 'counter.expect === null',
    by: 'false',
  },
  {
    name: 'a refusal confirmed without first reads',
    scenario: 'S23 between reads',
    file: 'node/transaction/validation',
    find: 'item !== this.readBetween &&',
    by: 'this.readBetween === undefined &&',
  },
  {
    name: 'a refusal confirmed by a read of the counter in parallel with the checks',
    scenario: 'S23 late read',
    file: 'node/transaction/validation',
    find: 'checked.filter((item) => item === this.readBetween)',
    by: '[]',
  },
  {
    name: 'a refusal reported without reading the idempotency record',
    scenario: 'S23 idempotency key',
    file: 'node/transaction/commit-call',
    find: 'this.#replayRecord(record)',
    by: 'record()',
  },
  {
    name: 'a refusal from a read that ends after the locks',
    scenario: 'S24',
    file: 'node/transaction/refusal-watch',
    find: 'this.#isStopped = true;',
    by: '',
  },
  {
    name: 'a refusal from a read that omits the value',
    scenario: 'S24 checked counter',
    file: 'node/transaction/refusal-watch',
    find: 'item.expect === null &&',
    by: '',
  },
  {
    name: 'a refused transaction whose lock keeps waiting',
    scenario: 'refusal while waiting',
    file: 'node/transaction/intent-waits',
    find: 'index >= 0',
    by: 'false',
  },
  {
    name: 'a refused lock that queues behind waiting locks',
    scenario: 'refused lock before a waiting lock',
    file: 'node/transaction/intent-waits',
    find: 'isLockRefused(state, lock)',
    by: 'false',
  },
  {
    name: 'a replayed commit that reports its own sums',
    scenario: 'S19 replay after locks',
    file: 'node/transaction/commit-call',
    find: 'last.replayed &&',
    by: 'false &&',
  },
  {
    name: "a lock's increment logged as an operation",
    scenario: 'transaction increment on a damaged record',
    file: 'node/replica/owner-path',
    find: '|| hasComputedWrite(mutation)',
    by: '',
  },
  {
    name: 'a plain write that queues behind waiting locks',
    scenario: 'plain write before a waiting lock',
    file: 'node/writes/waiting-write',
    find: 'positionMs: -Infinity',
    by: 'positionMs: clock.monotonicMs()',
  },
];
