/** Planted bugs in tombstone collection, repair and policy changes. */
import type { Mutant } from './mutant.js';

export const MAINTENANCE_MUTANTS: readonly Mutant[] = [
  {
    name: 'collection without floor',
    file: 'node/replica/replica',
    find: 'this.#floor = maxBallot(this.#floor, floor); this.#commit.addMetadata(floorEntry(this.#floor));',
    by: '',
  },
  {
    name: 'floor that forgets promised',
    file: 'core/repair/tombstone-gc',
    find: 'const top = highest(record);',
    by: 'const top = record.accepted;',
  },
  {
    name: 'maxOpTime left out of the floor',
    file: 'core/repair/tombstone-gc',
    find: 'return record.maxOpTime > top.time ?',
    by: 'return false ?',
  },
  {
    name: 'F forgotten where only a promise is left',
    file: 'core/register/register',
    find: 'if (!isNone(record.accepted) || isNone(floor)) return record;',
    by: 'if (!isNone(record.accepted) || isNone(floor)) return record; if (compareBallots(record.promised, floor) > 0) return { ...record, maxOpTime: 0 };',
  },
  {
    name: 'collection without asking all replicas',
    file: 'core/repair/tombstone-gc',
    find: 'replicas.length < count',
    by: 'replicas.length < 2',
  },
  {
    name: 'seed below the floor',
    file: 'core/register/adopt-state',
    find: 'maxBallot(best.accepted, floor)',
    by: 'best.accepted',
  },
  {
    name: 'repair that gives up at a promise',
    file: 'node/repair/key-repair',
    find: "if (reply?.kind !== 'nack' ||",
    by: "if (reply?.kind !== 'never' ||",
  },
  {
    name: 'policy strengthened without a barrier',
    file: 'node/repair/policy-manager',
    find: 'settled: !hasBarrier',
    by: 'settled: true',
  },
  {
    name: 'frames of another epoch are answered',
    file: 'node/peers/peer-service',
    find: 'const isSame = frame.epochs.policy === own.policy && frame.epochs.config === own.config;',
    by: 'const isSame = true;',
  },
  {
    name: 'an epoch told before it is durable',
    file: 'node/repair/policy-manager',
    find: 'this.#deps.context.replica.whenWritten(() => { answer(held); });',
    by: 'answer(held);',
  },
];
