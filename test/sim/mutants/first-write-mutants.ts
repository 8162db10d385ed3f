/** Planted bugs in one-round first writes and idempotency records. */
import type { Mutant } from './mutant.js';

export const FIRST_WRITE_MUTANTS: readonly Mutant[] = [
  {
    name: 'a first write accepted locally before any peer',
    file: 'node/writes/first-write-batch',
    find: 'row.holding !== 0 && !row.isPrepared',
    by: '!row.isPrepared',
  },
  {
    name: 'a first write accepted over an existing state',
    file: 'node/replica/replica',
    find: 'isDuplicate || this.#isUnwritten(entry.record, message)',
    by: 'true',
  },
  {
    name: 'a first write sent before its promise is durable',
    file: 'node/writes/first-write-batch',
    find: 'this.context.replica.whenWritten(() => this.#askPeers())',
    by: 'this.#askPeers()',
  },
  {
    name: 'a first write under an old ballot',
    file: 'node/writes/first-write-batch',
    find: 'mint.mint(key, clock.physicalMicros(), operation.id.time)',
    by: 'mint.backdated(operation.id.time - 900000)',
  },
  {
    name: 'a first write that ignores the floor',
    file: 'node/writes/first-write-batch',
    find: 'Math.max(replica.floor.time, firstWrites.peerFloor)',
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
    name: 'a first write accepted from another epoch',
    file: 'node/peers/batch-handler',
    find: 'if (!current)',
    by: "if (!current && frame.kind !== 'create')",
  },
  {
    name: 'an operation id replaced although another attempt is listed',
    file: 'node/idempotency/idempotent-write',
    find: '!record.shared && others.length === 0',
    by: '!record.shared',
  },
];
