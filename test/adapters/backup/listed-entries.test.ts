import test from 'ava';
import { ClusterReader } from '../../../src/adapters/backup/cluster-reader.js';
import { ReadyNodes } from '../../../src/adapters/backup/ready-nodes.js';
import { encodeRecord } from '../../../src/adapters/disk/record-codec.js';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { USERS_KEY } from '../../../src/core/access/permissions.js';
import { State } from '../../../src/core/register/state.js';
import type { AdminCalls, RecordsRequest } from '../../../src/ports/admin.js';
import { ballotAt } from '../../core/register/operations.js';

const NODES = ['n1', 'n2', 'n3'].map((id) => ({ id, address: id }));
const QUEUE = 'lock#lock-queue';
const KEYS = ['data#lock-queue', ...Array.from({ length: 300 }, (_, at) => `k${100 + at}`), QUEUE];
const EXPECTED = [USERS_KEY, ...KEYS.filter((key) => key !== QUEUE)];
const REPLY_KEYS = 7;

function recordOf(key: string): Uint8Array {
  const queue = { waiters: [{ id: 'a', ticket: 1, expiresAtMs: 1 }], inferred: null };
  const { bytes, encoding } = new MsgpackValueCodec().encode(key === QUEUE ? queue : key);
  const state = State.absent(0).with({ value: bytes, encoding });
  return encodeRecord({ promised: ballotAt(1), accepted: ballotAt(1), state, maxOpTime: 0 });
}

const pageFrom = (from: string): string[] => KEYS.filter((key) => key >= from).slice(0, 50);

/** The nodes cannot list idempotency records. The `failing` node stays ready, but fails each call from the key k200 on. */
async function backUp(failing?: string) {
  const seen = { keys: [] as string[], withBallot: 0, aheadMax: 0 };
  let sent = 0;
  const open = (node: string): object => ({
    status: async () => ({ node, nodes: NODES, replicas: 3, ready: true }),
    ballots: async (from: string) => {
      if (node === failing && from >= 'k200') throw new Error('gone');
      const keys = pageFrom(from);
      const page = { keys, ballots: keys.map((key) => `of ${key}`), through: keys.at(-1) ?? '', missing: ['n4'] };
      return { ...page, deletedKeys: [], listsIdempotencyRecords: false };
    },
    records: async ({ keys, ballots }: RecordsRequest) => {
      if (node === failing && keys[0]! >= 'k200') throw new Error('gone');
      const some = keys.slice(0, REPLY_KEYS);
      seen.withBallot += some.filter((key, at) => ballots[at] === `of ${key}`).length;
      seen.aheadMax = Math.max(seen.aheadMax, (sent += some.length) - seen.keys.length);
      return { records: some.map(recordOf), clock: 0, missing: [] };
    },
  });
  const nodes = new ReadyNodes(['n1', 'n2', 'n3'], (address) => open(address) as AdminCalls);
  using reader = new ClusterReader(nodes);
  for await (const entries of reader.backupEntries())
    for (const { key, record } of entries) seen.keys.push(Buffer.compare(record, recordOf(key)) === 0 ? key : 'wrong');
  return { ...seen, missing: reader.missing, hasIdempotencyRecords: reader.hasIdempotencyRecords };
}

test('a backup requests each key with its ballot, omits lock queues, and holds only a few replies', async (t) => {
  const { aheadMax, ...seen } = await backUp();
  t.deepEqual(seen, {
    keys: EXPECTED,
    withBallot: KEYS.length,
    missing: new Set(['n4']),
    hasIdempotencyRecords: false,
  });
  t.true(aheadMax <= 3 * REPLY_KEYS);
});

test('a backup continues on another node if the one that lists or the one that reads fails', async (t) => {
  for (const failing of ['n1', 'n3']) t.deepEqual((await backUp(failing)).keys, EXPECTED);
});
