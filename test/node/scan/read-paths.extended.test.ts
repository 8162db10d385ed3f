/**
 * Compares every way to read many keys with single gets, on seeded data with deletes, TTLs, stale replicas and a slow
 * clock. The gets come second and go through the node with the slow clock, so they still find any value that a faster
 * path omitted without a tombstone.
 */
import test from 'ava';
import type { ScanRequest, ValueReply } from '../../../src/core/requests/request.js';
import { rangeAfterKey, type KeyRange } from '../../../src/core/scan/key-range.js';
import { Prng } from '../../sim/plan/prng.js';
import { TestCluster } from '../test-cluster.js';

const SEEDS = 6;
const ROUNDS = 4;
const SHORT_TTL_MS = 40;
const KEYS = Array.from({ length: 48 }, (_, index) => `k${String(index).padStart(2, '0')}`);

interface Reading {
  readonly cluster: TestCluster;
  readonly range: KeyRange;
  readonly limit: number;
}

/** The keys that have a value, in scan order, each with its reply if the path returns values. */
type Found = (readonly [key: string, reply: ValueReply | undefined])[];

function scanned({ cluster, range, limit }: Reading, returns: ScanRequest['returns']): Found {
  const found: Found = [];
  for (let rest = range; ;) {
    const request = { kind: 'scan', ...rest, level: 'QUORUM', limit, returns, timeoutMs: 5_000 } as const;
    const page = cluster.reply(cluster.ask('n2', request));
    if (page.kind !== 'page') throw new Error(`expected a page, not ${JSON.stringify(page)}`);
    page.keys.forEach((key, at) => found.push([key, page.items[at]]));
    if (page.through === null) return found;
    rest = rangeAfterKey(rest, page.through);
  }
}

/** Reads the keys in one event loop iteration, which lets the node batch them. */
function batched(cluster: TestCluster, keys: readonly string[]): Found {
  const answers = keys.map((key) => cluster.get('n2', key));
  return keys.map((key, at) => [key, cluster.value(answers[at]!)] as const).filter(([, { value }]) => value !== null);
}

const keysIn = (found: Found): string[] => found.map(([key]) => key);
const inOrder = ({ reverse }: KeyRange): string[] => (reverse ? [...KEYS].reverse() : KEYS);

const PATHS: Record<string, (reading: Reading) => Found> = {
  'a scan of values': (reading) => scanned(reading, 'values'),
  'a scan of keys (offset pages)': (reading) => scanned(reading, 'keys'),
  'a listing of candidates (backups, watch snapshots)': (reading) =>
    batched(reading.cluster, keysIn(scanned(reading, 'candidates'))),
  'a listing of records (resumed watches)': (reading) => batched(reading.cluster, keysIn(scanned(reading, 'records'))),
  'a batch of gets (getMany)': ({ cluster, range }) => batched(cluster, inOrder(range)),
};

/** Writes random keys, some of them while one replica receives nothing, and lets the short TTLs pass. */
function writeRandomly(cluster: TestCluster, random: Prng): void {
  // The first half of the keys is seldom written, so that it keeps a deleted span.
  for (const key of KEYS.filter((_, at) => random.chance(at < KEYS.length / 2 ? 0.03 : 0.5))) {
    const [via, ...others] = cluster.replicasOf(key);
    const stale = random.chance(0.25) ? random.pick(others) : undefined;
    cluster.network.passes = ({ to }) => to !== stale;
    const ttlMs = random.pick([0, SHORT_TTL_MS, SHORT_TTL_MS, 3_600_000]);
    cluster.mutated(random.chance(0.2) ? cluster.delete(via!, key) : cluster.put(via!, key, random.hex64(), { ttlMs }));
  }
  cluster.network.passes = () => true;
  cluster.timeline.advance(2 * SHORT_TTL_MS);
}

function contentOf({ value, encoding, version, expiresAt, receipt }: ValueReply): unknown {
  return { value: Buffer.from(value!).toString(), encoding, version, expiresAt, guarantee: receipt.guarantee };
}

for (const [name, read] of Object.entries(PATHS)) {
  test(`${name} agrees with single gets`, (t) => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const random = new Prng(seed, 'read paths');
      const hasFive = seed % 3 === 0;
      const cluster = new TestCluster({ nodes: ['n1', 'n2', 'n3', ...(hasFive ? ['n4', 'n5'] : [])] });
      // With five nodes, n2 forwards some reads to n1, which could return a value that expires before the comparison.
      if (!hasFive) cluster.of('n1').clock.skewMs = -400;
      for (const answer of KEYS.map((key) => cluster.delete('n2', key, { level: 'ALL' }))) cluster.mutated(answer);
      const range = { from: '', to: '', reverse: seed % 2 === 0 };
      // Rounds after the first use the cached ranges and deleted spans of earlier ones.
      for (let round = 1; round <= ROUNDS; round += 1) {
        writeRandomly(cluster, random);
        const found = read({ cluster, range, limit: random.pick([1, 7, 100]) });
        const plain = new Map(KEYS.map((key) => [key, cluster.value(cluster.get('n1', key))]));
        const where = `seed ${seed}, round ${round}`;
        t.deepEqual(
          keysIn(found),
          inOrder(range).filter((key) => plain.get(key)!.value !== null),
          where,
        );
        for (const [key, reply] of found)
          if (reply !== undefined) t.deepEqual(contentOf(reply), contentOf(plain.get(key)!), `${where}, ${key}`);
      }
    }
  });
}
