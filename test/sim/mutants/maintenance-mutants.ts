/** Planted bugs in tombstone collection, repair and policy changes. */
import type { Mutant } from './mutant.js';

export const MAINTENANCE_MUTANTS: readonly Mutant[] = [
  {
    name: 'tombstones purged without raising the ballot floor',
    file: 'node/replica/replica',
    find: 'this.#setBallotFloor(maxBallot(this.#floor, floor));',
    by: '',
  },
  {
    name: 'ballot floor that ignores promised ballots',
    file: 'core/repair/tombstone-gc',
    find: 'const top = highestBallotOf(record);',
    by: 'const top = record.accepted;',
  },
  {
    name: 'maxOpTime left out of the floor',
    file: 'core/repair/tombstone-gc',
    find: 'return record.maxOpTime > top.time ?',
    by: 'return false ?',
  },
  {
    name: 'ballot floor ignored for a key with only a promise',
    file: 'core/register/register',
    find: 'if (!isNoBallot(record.accepted) || isNoBallot(floor)) return record;',
    by: 'if (!isNoBallot(record.accepted) || isNoBallot(floor)) return record; if (compareBallots(record.promised, floor) > 0) return { ...record, maxOpTime: 0 };',
  },
  {
    name: 'tombstones purged without asking all replicas',
    file: 'core/repair/tombstone-gc',
    find: 'replicas.length < count',
    by: 'replicas.length < 2',
  },
  {
    name: 'repair state adopted below the ballot floor',
    file: 'core/register/adopt-state',
    find: 'maxBallot(best.accepted, floor)',
    by: 'best.accepted',
  },
  {
    name: 'repair abandoned when a promise blocks it',
    file: 'node/repair/key-repair',
    find: "if (reply?.kind !== 'nack' ||",
    by: "if (reply?.kind !== 'never' ||",
  },
  {
    name: 'policy strengthened without a barrier',
    file: 'node/policy/policy-manager',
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
    name: 'an epoch announced before it is durable',
    file: 'node/policy/policy-manager',
    find: 'this.#deps.context.replica.whenWritten(() => { answer(held); });',
    by: 'answer(held);',
  },
];
