/**
 * Measures the Cassandra key index under churn on one real node: loads keys of which 90 % are deleted or expired, then
 * scans, sweeps and scans again. Run it with `npm run bench:cassandra -- --keys 1000000`.
 */
import { Command, InvalidArgumentError } from 'commander';
import { startCassandra } from '../chaos/cassandra/cassandra-cluster.js';
import { loadKeys, numberedKey, type KeyState } from '../chaos/cassandra/bulk-load.js';
import { initKeyspace } from '../src/adapters/cassandra/keyspace-init.js';
import { sweepKeyspace } from '../src/adapters/cassandra/maintenance.js';
import { connect } from '../src/index.js';

const PAGES = 21;

const { keys, json } = new Command('npm run bench:cassandra --')
  .description('Sweep a Cassandra key index in which 90 % of the keys are deleted or expired.')
  .option('--keys <number>', 'number of keys to load', parseKeys, 1_000_000)
  .option('--json', 'print the result as JSON')
  .addHelpText('after', '\nExample:\n  npm run bench:cassandra -- --keys 100000')
  .parse()
  .opts<{ keys: number; json?: boolean }>();

function parseKeys(text: string): number {
  if (/^[1-9]\d{3,7}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be a whole number from 1000 to 99999999.');
}

/** The first half is dead, like the head of a queue. In the second half, every fifth key is live. */
function keyStateOf(at: number): KeyState {
  if (at >= keys / 2 && at % 5 === 0) return 'live';
  return at % 2 === 0 ? 'deleted' : 'expired';
}

let loggedMs = 0;
function note(line: string): void {
  if (performance.now() - loggedMs < 5_000) return;
  loggedMs = performance.now();
  process.stderr.write(`${line}\n`);
}

async function timed<T>(work: () => Promise<T>): Promise<[T, number]> {
  const startedMs = performance.now();
  return [await work(), Math.round(performance.now() - startedMs)];
}

/** Returns the median time of a page of 50 items, at evenly spaced places among the live keys. */
async function pageMs(url: string): Promise<number> {
  await using db = await connect({ url, level: 'QUORUM', timeoutMs: 30_000 });
  const times: number[] = [];
  for (let page = 0; page < PAGES; page += 1) {
    const from = numberedKey(Math.floor((keys / 2) * (1 + page / PAGES)));
    times.push((await timed(() => db.page({ from, limit: 50 })))[1]);
  }
  return times.sort((a, b) => a - b)[Math.floor(PAGES / 2)]!;
}

/** Scans everything, and throws unless the scan returns exactly the live keys in order. */
async function scanAll(url: string): Promise<{ live: number; firstItemMs: number }> {
  await using db = await connect({ url, level: 'QUORUM', timeoutMs: 30_000 });
  const expected = Array.from({ length: keys }, (_, at) => at).filter((at) => keyStateOf(at) === 'live');
  const [, firstItemMs] = await timed(() => db.scan({ limit: 1 })[Symbol.asyncIterator]().next());
  let live = 0;
  for await (const { key } of db.scan()) {
    if (key !== numberedKey(expected[live] ?? -1)) throw new Error(`The scan returned ${key} as item ${live}.`);
    note(`scanning: ${(live += 1)} keys`);
  }
  if (live !== expected.length) throw new Error(`The scan returned ${live} of ${expected.length} keys.`);
  return { live, firstItemMs };
}

const cluster = await startCassandra(1);
try {
  const url = `cassandra://${cluster.addresses[0]}/churn?policy=PA/EL`;
  await initKeyspace(url, { copies: 1 });
  const [, loadMs] = await timed(() => loadKeys(url, keys, keyStateOf, (done) => note(`loading: ${done} keys`)));
  const pageBeforeMs = await pageMs(url);
  const [swept, sweepMs] = await timed(() =>
    sweepKeyspace(url, { onProgress: ({ phase, done, unit }) => note(`${phase}: ${done} ${unit}`) }),
  );
  const pageAfterMs = await pageMs(url);
  const [scanned, scanMs] = await timed(() => scanAll(url));
  const result = { keys, loadMs, pageBeforeMs, ...swept, sweepMs, pageAfterMs, ...scanned, scanMs };
  const lines = Object.entries(result).map(([name, value]) => `${name.padEnd(14)}${value}`);
  process.stdout.write(`${json === true ? JSON.stringify(result) : lines.join('\n')}\n`);
} finally {
  await cluster.stop();
}
