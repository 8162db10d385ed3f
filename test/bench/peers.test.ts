import { deflateSync } from 'node:zlib';
import test from 'ava';
import { COMPARED_NAMES } from '../../bench/load/compared-workloads.js';
import { isClientBound, type ComparedRow } from '../../bench/compare/comparison.js';
import { versionOf } from '../../bench/compare/peer.js';
import { PEERS } from '../../bench/compare/peers.js';
import { redis } from '../../bench/compare/redis.js';
import { StoreLoad } from '../../bench/compare/store-load.js';
import type { Store } from '../../bench/compare/store.js';
import { IncompressibleValues } from '../../bench/load/random-data.js';
import { fastestRows, measurePeers, type PeerComparison } from '../../bench/measures/peers.js';
import { peersLines } from '../../bench/report/peer-tables.js';

const OPTIONS = { seconds: 0.05, rounds: 1, warmup: 0, keys: 120, seed: 1, rate: 400 };
const withoutGo = (): { reason: string } => ({ reason: 'Go is not installed' });
const missing = PEERS.filter((peer) => versionOf(peer) === undefined).map(({ program }) => program);
const withPeers = missing.length === 0 ? test.serial : test.skip;

const OPEN_LOOP_ROWS = ['Fulcrum', 'etcd'].flatMap((store) =>
  ['restarted 20', 'light 5', 'steady 20'].map((step) => `${store} ${step}`),
);
/** Lists the number of calls that succeeded in each step. */
const openLoopOf = ({ openLoop }: PeerComparison) =>
  openLoop.map(({ side, step, calls, failed }) => `${side} ${step} ${calls - failed}`);

withPeers('the open loop runs alone on the stores with linearizable reads, also without Go', async (t) => {
  const compared = await measurePeers({ ...OPTIONS, compared: { workloads: ['open-loop'] } }, PEERS, withoutGo);
  t.deepEqual([...compared.rows, ...compared.failures], []);
  t.deepEqual(
    compared.skipped.map(({ side }) => side),
    ['Redis'],
  );
  t.deepEqual(openLoopOf(compared), OPEN_LOOP_ROWS);
  t.regex(peersLines(compared).join('\n'), /^\| light +\| etcd +\| +100 \| +0\.05 \|( +[\d.]+ \|){3} +0 of 5 \|/m);
});

withPeers('every store runs every workload that it supports, without errors', async (t) => {
  const compared = await measurePeers({ ...OPTIONS, compared: { concurrency: [4] } });
  t.deepEqual([...compared.skipped, ...compared.failures], []);
  t.deepEqual(Object.keys(compared.versions), ['etcd', 'Redis']);
  const unmeasured = (store: string): string[] =>
    COMPARED_NAMES.filter((name) => !compared.rows.some(({ side, call }) => side === store && call === name));
  t.deepEqual(['Fulcrum', 'etcd', 'Redis'].map(unmeasured), [[], [], ['commit-two', 'commit-checked', 'get-quorum']]);
  t.is(compared.slowerRows.length, COMPARED_NAMES.length - 3);
  for (const row of [...compared.rows, ...compared.slowerRows]) {
    t.true(row.opsPerSecond > 0 && row.p50Ms > 0);
    t.deepEqual(row.errors, {});
  }
  t.deepEqual(openLoopOf(compared), OPEN_LOOP_ROWS);
  const text = peersLines(compared).join('\n');
  t.regex(text, /^\| Workload +\| Callers \| +Fulcrum \| +etcd \| +Redis \| Fulcrum \/ etcd \|$/m);
  t.regex(text, /^\| Page of 50 items +\| +4 \|( +[\d,]+\*? \|){3} +[\d.]+ \|$/m);
});

withPeers('a subset has only the selected stores, workloads and targets, also without Go', async (t) => {
  const compared = await measurePeers(
    { ...OPTIONS, compared: { stores: ['Fulcrum', 'etcd'], workloads: ['page'] } },
    PEERS,
    withoutGo,
  );
  t.regex(compared.warnings[0]!, /^Go is not installed\. The fallback is/);
  t.deepEqual(
    compared.rows.map(({ side, call, concurrency }) => `${side} ${call} ${concurrency}`),
    ['Fulcrum page 16', 'Fulcrum page 1', 'etcd page 16', 'etcd page 1'],
  );
  t.deepEqual(
    compared.marks.map(({ call, ratio }) => [call, ratio !== null]),
    [['page', true]],
  );
  t.regex(peersLines(compared).join('\n'), /^\| Page of 50 items \|( +[\d.]+ \/ [\d.]+\*? \|){2}$/m);
});

test('a store that is not installed is reported as skipped, and its targets as not measured', async (t) => {
  const options = { ...OPTIONS, compared: { workloads: ['get-one'] as const } };
  const compared = await measurePeers(options, [{ ...redis, program: 'no-such-server' }]);
  t.deepEqual(
    compared.marks.map(({ verdict }) => verdict),
    ['not measured'],
  );
  t.regex(peersLines(compared).join('\n'), /^- SKIPPED: Redis: no-such-server is not installed/m);
});

test('a selection that no store supports is an error', async (t) => {
  await t.throwsAsync(measurePeers({ ...OPTIONS, compared: { stores: ['Redis'], workloads: ['commit-two'] } }), {
    message: 'Nothing was measured. Redis: it supports none of the selected workloads.',
  });
});

test('the faster client is chosen for each workload, unless it had errors', (t) => {
  const row = (call: ComparedRow['call'], opsPerSecond: number, errors = {}): ComparedRow => ({
    ...{ side: 'Redis', call, concurrency: 1, opsPerSecond, errors },
    ...{ p50Ms: 1, p99Ms: 1, clientMicros: null, serverMicros: null },
  });
  const first = [row('get-one', 10), row('page', 4), row('put-new', 5)];
  const second = [row('get-one', 20), row('page', 3), row('put-new', 6, { WRONG_ANSWER: 1 })];
  t.deepEqual(fastestRows([...first, ...second]), [first[1], first[2], second[0]]);
});

test('a page or scan that misses items counts as a wrong answer', async (t) => {
  const store = { page: async () => [new Uint8Array(100)] } as unknown as Store;
  const load = new StoreLoad(store, 120, 1);
  for (const name of ['page', 'full-scan'] as const) {
    const operations = load.operations(name);
    t.false(operations.isRight(await operations.start()), name);
  }
});

test('a result is client-bound if the client fills its only core or uses more CPU than the servers', (t) => {
  const row = (clientMicros: number, serverMicros: number): ComparedRow => ({
    ...{ side: 'etcd', call: 'page', concurrency: 16, opsPerSecond: 1_000, errors: {} },
    ...{ p50Ms: 1, p99Ms: 1, clientMicros, serverMicros },
  });
  t.true(isClientBound(row(900, 2_000), true));
  t.false(isClientBound(row(900, 2_000), false));
  t.true(isClientBound(row(500, 400), false));
  t.false(isClientBound(row(400, 500), true));
});

test('consecutive values do not compress', (t) => {
  const values = new IncompressibleValues(100, 1);
  t.true(deflateSync(Buffer.concat(Array.from({ length: 1_000 }, () => values.next()))).length >= 100_000);
});
