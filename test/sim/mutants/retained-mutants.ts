/** Planted bugs in retained outcomes (docs/protocol.md rules 20f to 20j), each with the check that catches it. */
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
    file: 'node/idempotency/outcome-recovery',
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
    file: 'node/idempotency/outcome-retention',
    find: 'base.opTimeMax',
    by: '0',
  },
  {
    name: 'outcomes still retained after a write that does not report them',
    scenario: 'an outcome that an owner write did not report stays unknown',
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
  {
    name: 'an early reply under a policy with LWW writes',
    scenario: 'a reply waits for the record under a policy with LWW writes',
    file: 'node/idempotency/deferred-outcomes',
    find: 'shapes.ordersByTime ||',
    by: '',
  },
  {
    name: 'an early reply to a look-up',
    scenario: 'a look-up that prevents a write waits for the record',
    file: 'node/idempotency/deferred-outcomes',
    find: 'isOutcomeLookup(request.operation.mutation)',
    by: 'false',
  },
  {
    name: "an early reply's outcome purged with its tombstone",
    scenario: 'an early reply is repeated after its tombstone is purged',
    file: 'node/repair/tombstone-collector',
    find: 'accepted, record.state,',
    by: 'accepted, null,',
  },
  {
    name: 'a vote for an early reply without the outcome',
    scenario: 'a replica that missed the retained outcomes gets them before it votes for an early reply',
    file: 'node/replica/owner-path',
    find: 'operation.retention !== undefined &&',
    by: 'false &&',
  },
];
