/** Planted bugs in the handling of full disks (docs/protocol.md rule 29), each with the scenario that catches it. */
import type { Mutant } from './mutant.js';

export const FULL_DISK_MUTANTS: readonly (Mutant & { readonly caughtBy: string })[] = [
  {
    name: 'a new value admitted although every disk is full',
    file: 'node/admission/space-gate',
    find: 'usable.length >= required ?',
    by: 'true ?',
    caughtBy: 'all disks full',
  },
  {
    name: 'an accept acknowledged by a full replica that did not store it',
    file: 'node/replica/replica',
    find: 'entry.record.state, state) === false) return NO_SPACE;',
    by: 'entry.record.state, state) === false) return ACCEPTED;',
    caughtBy: 'one disk full',
  },
];
