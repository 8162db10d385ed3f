/** Planted bugs in claims and idempotency records. */
import type { Mutant } from './mutant.js';

export const CLAIM_MUTANTS: readonly Mutant[] = [
  {
    name: 'a claim accepted locally before any peer',
    file: 'node/writes/claim-batch',
    find: 'row.holding !== 0 && !row.write.isPrepared',
    by: '!row.write.isPrepared',
  },
  {
    name: 'a claim accepted over an existing state',
    file: 'node/replica/replica',
    find: 'isDuplicate || this.#hasNothingNewer(entry.record, message)',
    by: 'true',
  },
  {
    name: 'a claim accepted over a state after its base',
    file: 'node/replica/replica',
    find: 'compareBallots(record.accepted, base) <= 0',
    by: 'true',
  },
  {
    name: 'a claim that gives an old value a current ballot',
    file: 'node/writes/claim-batch',
    find: 'isOrderedByTime(this.context, key) && !writesValue(outcome)',
    by: 'false',
  },
  {
    name: 'a claim of a blind state',
    file: 'node/writes/claim-batch',
    find: '!state.blind && state.retained !== null',
    by: 'true',
  },
  {
    name: 'a claim sent before its promise is durable',
    file: 'node/writes/claim-batch',
    find: 'this.context.replica.whenWritten(() => this.#askPeers())',
    by: 'this.#askPeers()',
  },
  {
    name: 'a claim under an old ballot',
    file: 'node/writes/claim-batch',
    find: 'mint.mint(key, clock.physicalMicros(), Math.max(request.operation.id.time, parent.time))',
    by: 'mint.backdated(request.operation.id.time - 900000)',
  },
  {
    name: 'a claim that ignores the floor',
    file: 'node/writes/claim-batch',
    find: 'Math.max(replica.floor.time, claims.peerFloor)',
    by: '0',
    and: [
      {
        file: 'node/replica/replica',
        find: 'Math.max(record.maxOpTime, this.#floor.time) <= state.windowFloor',
        by: 'true',
      },
    ],
  },
  {
    name: 'a claim accepted from another epoch',
    file: 'node/peers/batch-handler',
    find: 'if (!current)',
    by: "if (!current && frame.kind !== 'claim')",
  },
  {
    name: 'an operation id replaced although another attempt is listed',
    file: 'node/idempotency/idempotent-write',
    find: '!record.shared && others.length === 0',
    by: '!record.shared',
  },
];
