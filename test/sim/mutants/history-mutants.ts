/** Planted bugs in a busy key's history (docs/protocol.md rule 14b), each with the scenario that catches it. */
import type { Mutant } from './mutant.js';

export const HISTORY_MUTANTS: readonly (Mutant & { readonly scenario: string })[] = [
  {
    name: 'an owner write missing from the history',
    scenario: 'replay from the history',
    file: 'node/replica/owner-path',
    find: 'recordedEntries([operation], [outcome])',
    by: '[]',
  },
  {
    name: 'a write of the slow path missing from the history',
    scenario: 'history in an accept',
    file: 'core/register/proposer',
    find: 'recordedEntries(operations, this.#outcomes)',
    by: '[]',
  },
  {
    name: 'the history of another ballot used',
    scenario: 'history in a promise',
    file: 'node/replica/history-table',
    find: 'history?.isAt(ballot) === true ? history : undefined',
    by: 'history',
  },
  {
    name: 'a history trimmed without raising its floor',
    scenario: 'evicted',
    file: 'core/register/op-history',
    find: 'this.floor = Math.max(this.floor, opTime);',
    by: '',
  },
  {
    name: 'a late write logged as an operation',
    scenario: 'late write',
    file: 'node/replica/owner-path',
    find: '!isBeforeWindow(before, operation)',
    by: 'true',
  },
];
