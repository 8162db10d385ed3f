/** Times the calls that the SDK composes from several requests, beside a plain put or get in the same run. */
import { startCluster } from '../../cluster/index.js';
import type { Client } from '../../src/index.js';
import type { BenchOptions } from '../arguments.js';
import { median } from '../median.js';
import { alignedTable, type Column } from '../text/aligned-table.js';
import { thousands } from '../text/number-format.js';

const CALLERS = 256;
/** The share of the values that one caller handles first, for the latency. */
const SINGLE_CALLER_SHARE = 0.003;
const WARM_UP_VALUES = 10_000;
const CITIES = 100;
const PAGE_ITEMS = 50;
const HOUR_MS = 3_600_000;
const PUT = '`put`';
const GET = '`get`';

interface Row {
  readonly call: string;
  /** The plain call with which this one is compared. */
  readonly plain: string;
  /** Values per second with all callers. */
  readonly perSecond: number;
  /** The median for one caller. Undefined for a call that covers the whole collection. */
  readonly latencyMs: number | undefined;
}

type SdkCalls = readonly { readonly size: number; readonly rows: readonly Row[] }[];

/** A call that runs for each value, for each `step` values, or with a `step` of Infinity once for all. */
type Case = readonly [call: string, plain: string, run: (n: number) => Promise<unknown>, step?: number];

interface Contact {
  readonly email: string;
  readonly city: number;
  readonly note: string;
}

const contact = (n: number): Contact => ({ email: `c${n}@example.com`, city: n % CITIES, note: 'n'.repeat(60) });

/** The order matters: the first cases create the values, and the last ones delete them. */
function casesOf(db: Client): readonly Case[] {
  const open = (prefix: string, indexes = {}) => db.collection<Contact>(prefix, undefined, { indexes });
  const unique = { email: { unique: true } };
  const [plain, indexed] = [open('plain/'), open('indexed/', { ...unique, city: {} })];
  const post = (n: number, options = { opId: `post ${n}`, request: contact(n) } as object): Promise<number> =>
    db.transaction((tx) => (tx.put(`post/${n}`, contact(n)), n), options);
  const change = (stored: unknown): Contact => ({ ...(stored as Contact), note: 'm'.repeat(60) });
  return [
    [PUT, PUT, (n) => plain.put(`${n}`, contact(n))],
    [GET, GET, (n) => plain.get(`${n}`)],
    ['`put` with two indexes', PUT, (n) => indexed.put(`${n}`, contact(n))],
    ['The same, with unchanged fields', PUT, (n) => indexed.put(`${n}`, contact(n))],
    ['`get` by a unique index', GET, (n) => indexed.index('email').get(contact(n).email)],
    ['`page` of 50 by an index', GET, (n) => indexed.index('city').page({ from: n % (CITIES / 2) }), PAGE_ITEMS],
    ['`liveMap`, first load', GET, async () => (await plain.liveMap()).close(), Infinity],
    ['`transaction` with one put', PUT, (n) => post(n, {})],
    ['The same, with `opId` and a result', PUT, post],
    ['Its replay', PUT, post],
    ['`increment`', PUT, (n) => db.increment(`count/${n}`)],
    ['`increment` with its expiry', PUT, (n) => db.increment(`rate/${n}`, 1, { ttlMs: HOUR_MS })],
    [
      '`lock` with both options, and release',
      PUT,
      async (n) => (await db.lock(`lock/${n}`, { owner: 'bench', maxHoldMs: HOUR_MS })).release(),
    ],
    ['`migrate`, changing every value', PUT, () => plain.migrate({ change }), Infinity],
    ['`expire`', PUT, (n) => plain.expire(`${n}`, HOUR_MS)],
    ['`migrate`, building one index', PUT, () => open('plain/', unique).migrate(), Infinity],
    ['`getAndDelete`', PUT, (n) => db.getAndDelete(`post/${n}`)],
  ];
}

export async function measureSdkCalls({ sizes = [10_000, 100_000] }: Pick<BenchOptions, 'sizes'>): Promise<SdkCalls> {
  const measured = [];
  for (const size of sizes) {
    await using cluster = await startCluster({ counterfactuals: 0 });
    const db = await cluster.connect({ timeoutMs: 30_000 });
    await warmUp(db, Math.min(size, WARM_UP_VALUES));
    const rows: Row[] = [];
    for (const one of casesOf(db)) {
      process.stderr.write(`${thousands(size)} values: ${one[0]}\n`);
      rows.push(await time(one, size));
    }
    measured.push({ size, rows });
  }
  return measured;
}

/** Runs plain calls and transactions until the JIT compiler has optimized them. */
async function warmUp(db: Client, count: number): Promise<void> {
  const warm = db.collection('warm/', undefined, { indexes: { email: {} } });
  await time(['', '', (n) => warm.put(`${n}`, contact(n))], count);
  await time(['', '', (n) => db.put(`cold/${n}`, n).then(() => db.get(`cold/${n}`))], 3 * count);
}

async function time([call, plain, run, step = 1]: Case, size: number): Promise<Row> {
  const [count, latenciesMs] = [Math.max(1, Math.ceil(size / step)), [] as number[]];
  let next = 0;
  while (step !== Infinity && next < count * SINGLE_CALLER_SHARE) {
    const startedMs = performance.now();
    await run(next++);
    latenciesMs.push(performance.now() - startedMs);
  }
  const [startedMs, values] = [performance.now(), size * (1 - next / count)];
  const caller = async (): Promise<void> => {
    while (next < count) await run(next++);
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
  const perSecond = (values * 1_000) / (performance.now() - startedMs);
  return { call, plain, perSecond, latencyMs: latenciesMs.length === 0 ? undefined : median(latenciesMs) };
}

export function sdkCallLines(measured: SdkCalls): string[] {
  const sizeColumns = measured.flatMap(({ size }): Column[] => [
    [`Values/s, ${thousands(size)} values`, true],
    ['Ratio', true],
  ]);
  const rows = measured.at(-1)!.rows.map(({ call, plain, latencyMs }, at) => [
    call,
    plain,
    ...measured.flatMap(({ rows: all }) => {
      const { perSecond } = all[at]!;
      return [thousands(perSecond), (perSecond / all.find((row) => row.call === plain)!.perSecond).toFixed(2)];
    }),
    latencyMs?.toFixed(1) ?? '',
  ]);
  return alignedTable([['Call', false], ['Beside', false], ...sizeColumns, ['One caller, ms', true]], rows);
}
