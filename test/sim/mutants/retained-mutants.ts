/** Planted bugs in retained outcomes (docs/protocol.md rules 20f to 20i), each with the check that catches it. */
import type { Mutant } from './mutant.js';

export const RETAINED_MUTANTS: readonly (Mutant & { readonly scenario: string })[] = [
  {
    name: 'an outcome not retained',
    scenario: 'unreported attempt',
    file: 'core/register/mutation',
    find: 'draft.retained &&= draft.retained.with(entry, now);',
    by: '',
  },
  {
    name: "another recorder's outcome dropped",
    scenario: 'unreported attempt',
    file: 'core/register/retained-outcomes',
    find: 'isIncarnationAt(bytes, at + RECORDER_AT, own) &&',
    by: '',
  },
  {
    name: 'an outcome dropped before it is recorded',
    scenario: 'the next write drops an outcome once it is recorded, and not before',
    file: 'core/register/retained-outcomes',
    find: '&& !unrecorded.has(opTime)',
    by: '',
  },
  {
    name: 'an abandoned outcome dropped without being recorded',
    scenario: 'outcomes whose callers stay away move to their records',
    file: 'node/requests/outcome-recovery',
    find: 'record?.outcome !== null ||',
    by: 'true ||',
  },
  {
    name: 'an operation that is not retained applied under its old id',
    scenario: 'a paused attempt applies nothing after its outcome was dropped',
    file: 'core/register/mutation',
    find: "{ kind: 'too-old', floor, isRenewable: true }",
    by: 'undefined',
  },
  {
    name: 'outcomes retained without a floor',
    scenario: 'an outcome that an LWW write erased stays unknown',
    file: 'node/requests/outcome-retention',
    find: 'base.opTimeMax',
    by: '0',
  },
  {
    name: "outcomes still retained after an older owner's write",
    scenario: 'an outcome that an older coordinator did not retain stays unknown',
    file: 'core/register/owner-path',
    find: 'dropped === undefined ? null',
    by: 'dropped === undefined ? base.retained',
  },
  {
    name: 'retained outcomes lost in WAL replay',
    scenario: 'retained outcomes survive a crash of every replica',
    file: 'node/replica/owner-path',
    find: 'applyOwnerWrite(record, operation, context, dropped)',
    by: 'applyOwnerWrite(record, operation, context)',
  },
];
