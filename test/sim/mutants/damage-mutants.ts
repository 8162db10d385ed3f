/**
 * Planted bugs in the handling of damaged records (docs/protocol.md rule 28), each with the scenario that catches it.
 */
import type { Mutant } from './mutant.js';

export const DAMAGE_MUTANTS: readonly (Mutant & { readonly caughtBy: string })[] = [
  {
    name: 'a damaged value passed over without a majority against it',
    file: 'core/register/adopt-state',
    find: 'replicas - without < majority(replicas)',
    by: 'true',
    caughtBy: 'D33',
  },
  {
    name: 'a damaged replica agreeing with any ballot',
    file: 'node/replica/replica',
    find: "return isDamaged(entry.record) ? DAMAGED_RECORD_REPLY : { kind: 'found', accepted, state };",
    by: "return isDamaged(entry.record) ? SAME : { kind: 'found', accepted, state };",
    caughtBy: 'D33',
  },
  {
    name: 'a damaged record read as absent at ONE',
    file: 'node/reads/local-read',
    find: 'return pending.answer(damagedKey());',
    by: 'record = { ...record, state: null };',
    caughtBy: 'D33',
  },
  {
    name: 'a damaged record replaced by an older copy',
    file: 'node/repair/damage-repair',
    find: 'if (compareBallots(ballot, record.accepted) < 0) return done(false);',
    by: "if (compareBallots(ballot, record.accepted) < 0) return replica.learn('drop', key, () => ({ ...record, state }), () => done(true));",
    caughtBy: 'D33',
  },
  {
    name: 'a promise forgotten when a damaged record is restored',
    file: 'core/register/register',
    find: 'record: { ...record, state } }',
    by: 'record: { ...record, promised: record.accepted, state } }',
    caughtBy: 'D34',
  },
  {
    name: 'a logged write skipped because its parent is damaged',
    file: 'node/replica/owner-path',
    find: '? replayOnDamaged(record, operation, context)',
    by: '? undefined',
    caughtBy: 'D35',
  },
  {
    name: 'a return to an older value before every replica was asked',
    file: 'node/repair/damage-repair',
    find: '(hasHeardAll && context',
    by: '(context',
    caughtBy: 'damaged write at ONE',
  },
  {
    name: 'a return to an older value that is not reported',
    file: 'node/repair/damage-repair',
    find: 'if (!revertsValue(before, after))',
    by: 'if (true)',
    caughtBy: 'damaged minority write',
  },
  {
    name: 'a damaged row omitted from a range read',
    file: 'core/scan/range-rows',
    find: 'if (state === null) return undefined;',
    by: 'if (state === null || state.isDamaged) return undefined;',
    // A replica that reads only the header would still list the key.
    and: [
      {
        file: 'core/register/header-only-state',
        find: 'this.version = state.version;',
        by: 'this.version = state.version; this.isDamaged = state.isDamaged;',
      },
    ],
    caughtBy: 'damaged scan',
  },
  {
    name: 'a scrub that trusts the cache',
    file: 'node/repair/damage-repair',
    find: 'replica.rewrite(key, (wasIntact) => {',
    by: 'replica.newest(key, (record) => { const wasIntact = !isDamaged(record);',
    caughtBy: 'damage under the cache',
  },
];
