/** Damages the store files of real nodes. The serial tests share one cluster, and each leaves it intact. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { startCluster, type ClusterNode, type LocalCluster } from '../../../cluster/index.js';
import { readinessAt } from '../../../cluster/processes/readiness.js';
import { runningNode } from '../../../cluster/processes/run-file.js';
import { readBackup } from '../../../src/adapters/backup/backup-files.js';
import { readBackupFiles } from '../../../src/adapters/backup/backup-folder.js';
import { decodeRecord } from '../../../src/adapters/disk/record-codec.js';
import type { Client, DamageStats, FulcrumError, Level } from '../../../src/index.js';
import { Seeded } from '../../chaos/support/seeded.js';
import { until } from '../../until.js';
import { putAll } from '../calls/client-helpers.js';
import { cliIn } from '../cli/run-cli.js';
import * as disk from './value-damage.js';

type Entries = readonly ReadonlyMap<string, disk.StoredEntry>[];

const FLIPS = 100;
const LEVELS = ['ONE', 'QUORUM', 'ALL'] as const;
const keysOf = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}/${String(index).padStart(3, '0')}`);
/** Each group first meets its damage in another way. No call touches `idle` before the scrub has ended. */
const GROUPS = ['get', 'put', 'update', ...LEVELS, 'idle'] as const;
const KEYS = GROUPS.flatMap((group) => keysOf(group, 150));
const BACKUP_KEYS = keysOf('backup', 60);
/** Their values stay in LevelDB's tables. */
const SMALL_KEYS = keysOf('small', 300);
const smallValueOf = (key: string): Buffer => disk.valueOf(key).subarray(0, 100);

const root = mkdtempSync(join(tmpdir(), 'fulcrum-damaged-records-'));
const random = new Seeded(1);
const expected = new Map([...KEYS, ...BACKUP_KEYS].map((key) => [key, disk.valueOf(key)]));
let cluster: LocalCluster;
/** A cluster with one replica. It starts early, because the first value file takes ten seconds to appear. */
let single: LocalCluster;
const LOST_KEYS = ['deleted', 'replaced\u001b[2J'];

test.before(async (t) => {
  t.timeout(280_000);
  cluster = await startCluster({ folder: join(root, 'three') });
  single = await startCluster({ nodes: 1, folder: join(root, 'one') });
  await Promise.all([disk.fill(cluster, [...expected.keys()]), disk.fill(single, [...LOST_KEYS, 'intact'])]);
});

test.after.always(async () => {
  await Promise.all([cluster.stop(), single.stop()]);
  rmSync(root, { recursive: true, force: true });
});

const fulcrum = (of: LocalCluster, ...args: string[]) => cliIn(root)(...args, '--cluster', of.file);
const sum = (counts: readonly number[]): number => counts.reduce((total, count) => total + count, 0);

/** Applies `damage` while all nodes are stopped, so that no cache hides it. */
async function restartAfter(t: ExecutionContext, damage: (entries: Entries) => void): Promise<void> {
  t.timeout(280_000);
  const { nodes } = cluster;
  await cluster.stop();
  damage(await Promise.all(nodes.map(disk.entriesOf)));
  cluster = await startCluster({ folder: join(root, 'three') });
}

/** Flips a bit in `count` of the keys on each node, and never in one key on two nodes. */
function flipBits(entries: Entries, keys: readonly string[], count: number): void {
  const unharmed = [...keys];
  for (const stored of entries)
    for (let flips = 0; flips < count; flips += 1)
      disk.flipBit(stored.get(unharmed.splice(random.below(unharmed.length), 1)[0]!)!, random);
}

async function damageStats(): Promise<DamageStats[]> {
  return (await (await cluster.admin()).status()).map(({ report }) => report?.damage).filter((one) => one != null);
}

async function checkScan(t: ExecutionContext, client: Client, prefix: string, level: Level): Promise<void> {
  const seen: string[] = [];
  for await (const { key, value } of client.scan<Uint8Array>({ prefix, level }))
    seen.push(expected.get(key)?.equals(value) === true ? key : `wrong value of ${key}`);
  t.deepEqual(seen, [...expected.keys()].filter((key) => key.startsWith(prefix)).sort());
}

/** One call on each key of the groups other than `idle`. Any failure rejects. */
async function useKeys(t: ExecutionContext, client: Client, generation: number): Promise<void> {
  const check = (key: string, value: unknown): void => void t.true(expected.get(key)!.equals(value as Uint8Array), key);
  const gets = async (): Promise<void> => {
    for (const [at, key] of keysOf('get', 150).entries())
      check(key, (await client.get(key, { level: LEVELS[(at + generation) % 3]! })).value);
  };
  const puts = async (): Promise<void> => {
    for (const [at, key] of keysOf('put', 150).entries()) {
      await client.put(key, disk.valueOf(key, generation), { level: LEVELS[at % 3]! });
      expected.set(key, disk.valueOf(key, generation));
    }
  };
  const updates = async (): Promise<void> => {
    for (const key of keysOf('update', 150)) {
      await client.update(key, (value) => (check(key, value), disk.valueOf(key, generation)));
      expected.set(key, disk.valueOf(key, generation));
    }
  };
  await Promise.all([gets(), puts(), updates(), ...LEVELS.map((level) => checkScan(t, client, `${level}/`, level))]);
}

async function checkIntact(t: ExecutionContext): Promise<void> {
  const clean = { problem: undefined, step: { phase: 'done', damaged: 0, left: 0, rewrittenFiles: 0 } };
  t.like(await (await cluster.admin()).scrub(), [clean, clean, clean]);
  await checkScan(t, await cluster.connect(disk.PATIENT), '', 'ALL');
}

test.serial('with 100 flipped bits on each node, every call succeeds and a second scrub is clean', async (t) => {
  await restartAfter(t, (entries) => flipBits(entries, KEYS, FLIPS));
  const client = await cluster.connect(disk.PATIENT);
  await useKeys(t, client, 1);
  const foundByCalls = sum((await damageStats()).map(({ found }) => found));
  const [scrub] = await Promise.all([fulcrum(cluster, 'scrub'), useKeys(t, client, 2)]);
  t.is(scrub.code, 0, scrub.out + scrub.err);
  await checkIntact(t);
  t.false(cluster.nodes.some(disk.wasMovedAside));

  const stats = await damageStats();
  const fetchedBytes = sum(stats.map((one) => one.fetchedBytes));
  const transferred = (await (await cluster.admin()).status()).map(({ report }) => report!.repair.pulled);
  t.log(JSON.stringify({ stats, foundByCalls }));
  t.true(foundByCalls > FLIPS / 2, 'the calls have met the damage');
  t.regex(scrub.out, /All damage was repaired/);
  // A write can replace a damaged record before anything has read it, and a call and the scrub can both count one.
  for (const { found, ...rest } of stats) {
    t.true(found > FLIPS / 2 && found <= 2 * FLIPS, `found ${found}`);
    t.like(rest, { repaired: found, reverted: 0, left: 0 });
  }
  // Both other replicas send their copy, which includes the record's header and its recent operations.
  t.true(fetchedBytes > 0 && fetchedBytes < 3 * FLIPS * 2 * (1.25 * disk.VALUE_BYTES), `fetched ${fetchedBytes}`);
  t.true(sum(transferred) < 3 * FLIPS, 'no node has copied whole ranges');
  const metrics = await (await fetch(`http://${cluster.nodes[0]!.http}/metrics`)).text();
  t.regex(metrics, new RegExp(`^fulcrum_damaged_records_repaired_total ${stats[0]!.repaired}$`, 'm'));
  t.regex(metrics, /^fulcrum_scrub_completed_timestamp_seconds \d{10}/m);
});

test.serial('a backup of nodes with unknown damage has every value', async (t) => {
  await restartAfter(t, (entries) => flipBits(entries, BACKUP_KEYS, BACKUP_KEYS.length / 3));
  const { code, err } = await fulcrum(cluster, 'backup', 'saved');
  t.is(code, 0, err);
  const saved = new Map<string, Buffer>();
  const { problems } = await readBackup(readBackupFiles(join(root, 'saved')), async (part) => {
    for (const { key, record } of part) saved.set(key, Buffer.from(decodeRecord(record).state!.value!));
  });
  t.deepEqual([problems, [...expected].filter(([key, value]) => saved.get(key)?.equals(value) !== true)], [[], []]);
  t.true(sum((await damageStats()).map(({ found }) => found)) > 0, 'the backup met the damage');
  await (await cluster.admin()).scrub();
  await checkIntact(t);
});

test.serial('nodes repair a missing and a truncated value file without any command', async (t) => {
  await restartAfter(t, ([first, second]) => {
    rmSync(first!.get('idle/000')!.file);
    const { file, offset } = second!.get('idle/075')!;
    truncateSync(file, offset + 100);
  });
  const stats = await until(async () => {
    const reports = (await (await cluster.admin()).status()).slice(0, 2).map(({ report }) => report);
    const isDone = reports.every(
      (one) => one?.scrub?.isRunning === false && one.damage!.found > 0 && !one.damage!.left,
    );
    return isDone && reports.map((one) => one!.damage!);
  });
  t.log(JSON.stringify(stats));
  await checkIntact(t);
  t.false(cluster.nodes.some(disk.wasMovedAside));
});

test.serial('a scrub rewrites value files that were deleted under a running node', async (t) => {
  t.timeout(280_000);
  for (const file of disk.storeFiles(cluster.nodes[2]!, '.val')) rmSync(file);
  const { code, out } = await fulcrum(cluster, 'scrub', 'n3');
  t.is(code, 0, out);
  t.regex(out, /n3: value files that another process had deleted or replaced were written again/);
  t.true(disk.storeFiles(cluster.nodes[2]!, '.val').length > 0);
  await checkIntact(t);
});

/** Nothing reads a table's footer again once it is open, so only a scrub can meet this damage. */
function damageFooter(node: ClusterNode): void {
  const file = disk.storeFiles(node, '.ldb').at(-1)!;
  disk.flipBit({ file, offset: statSync(file).size - 8, length: 8 }, random);
}

function untilRecovered({ http, pid, folder }: ClusterNode): Promise<void> {
  return until(async () => {
    const said = disk.wasMovedAside({ folder }) ? await readinessAt(http) : undefined;
    return said?.ready === true && said.pid === pid;
  });
}

test.serial('a scrub reports a damaged table, and that node recovers by itself once its peers are ready', async (t) => {
  t.timeout(280_000);
  const node = cluster.nodes[1]!;
  const client = await cluster.connect(disk.PATIENT);
  await cluster.kill('n3');
  const down = await fulcrum(cluster, 'scrub', 'n1', 'n3', '--json');
  t.is(down.code, 3);
  t.like(JSON.parse(down.out), { result: 'incomplete', nodes: [{ result: 'intact' }, { result: 'incomplete' }] });
  damageFooter(node);
  const { code, out } = await fulcrum(cluster, 'scrub', 'n2');
  t.is(code, 1, out);
  t.regex(out, /n2 needs a full recovery: \d+\.ldb does not match its checksums\. The node stops serving/);
  await t.throwsAsync(client.put('needs', 'the vote of n2', { level: 'QUORUM', timeoutMs: 300 }));
  await until(async () => /may hold the last copy.*Start (n1, )?n3/.test((await readinessAt(node.http))?.reason ?? ''));
  t.regex(readFileSync(join(node.folder, 'damaged.txt'), 'utf8'), /does not match its checksums/);
  t.deepEqual([disk.wasMovedAside(node), runningNode(node.folder)?.pid], [false, node.pid]);
  await cluster.restart('n3');
  await untilRecovered(node);
  t.deepEqual(cluster.nodes.map(disk.wasMovedAside), [false, true, false]);
  t.regex(await (await fetch(`http://${node.http}/metrics`)).text(), /^fulcrum_store_damaged 0$/m);
  await client.delete('needs', { level: 'ALL' });
  await checkIntact(t);
});

test.serial('a node whose read meets a damaged table recovers by itself, and no call fails', async (t) => {
  const entries = SMALL_KEYS.map((key) => ({ key, value: smallValueOf(key) }));
  for (const { key, value } of entries) expected.set(key, value);
  await putAll(await cluster.connect(disk.PATIENT), entries, 'ALL');
  await restartAfter(t, () => undefined);
  const node = cluster.nodes[0]!;
  let isRecovered = false;
  // Hundreds of calls at once can block a node on a busy machine for so long that its only remaining peer suspects it.
  const groups = Map.groupBy(entries, (_, index) => Math.floor(index / 10));
  const use = async (counter: string): Promise<void> => {
    const client = await cluster.connect(disk.PATIENT);
    let total = 0;
    while (!isRecovered)
      for (const group of groups.values()) {
        const [found, { value: counted }] = await Promise.all([
          Promise.all(group.map(({ key }) => client.get<Uint8Array>(key, { level: 'ONE' }))),
          client.increment(counter),
        ]);
        total += 1;
        t.deepEqual([counted, group.filter(({ value }, at) => !value.equals(found[at]!.value!))], [total, []]);
      }
  };
  for (const file of disk.storeFiles(node, '.ldb')) {
    const content = readFileSync(file);
    for (const offset of entries.map(({ value }) => content.indexOf(value.subarray(40, 60))))
      if (offset >= 0) disk.flipBit({ file, offset, length: 20 }, random);
  }
  const counters = keysOf('counter', 3);
  await Promise.all([...counters.map(use), untilRecovered(node).finally(() => (isRecovered = true))]);
  // The callers' clients may not have reconnected to the node yet.
  const client = await cluster.connect(disk.PATIENT);
  for (const counter of counters) await client.delete(counter, { level: 'ALL' });
  await checkIntact(t);
});

test.serial('with one replica only the damaged keys fail, until a put or a delete at ONE replaces them', async (t) => {
  t.timeout(280_000);
  const [node] = single.nodes;
  await single.stop();
  const stored = await disk.entriesOf(node!);
  for (const key of LOST_KEYS) disk.flipBit(stored.get(key)!, random);
  single = await startCluster({ folder: join(root, 'one') });
  const client = await single.connect({ timeoutMs: 2_000 });
  const patient = await single.connect(disk.PATIENT);
  t.true(disk.valueOf('intact').equals((await patient.get<Uint8Array>('intact')).value!));
  const refusal = await until(() =>
    client.get('deleted').then(
      () => t.fail('the damaged key was read'),
      (error: unknown) => (error as FulcrumError).code !== 'TIMEOUT' && (error as FulcrumError),
    ),
  );
  t.like(refusal, { code: 'UNAVAILABLE', definite: true });
  t.regex(refusal.message, /the stored value of this key is damaged/);

  const { code, out } = await fulcrum(single, 'scrub');
  t.is(code, 1);
  t.regex(out, /could not be repaired: 2\..*\n {2}deleted\n {2}"replaced\\u001b\[2J"\n$/);
  t.regex((await fulcrum(single, 'status')).out, /2 found, 0 repaired, 2 left/);

  await patient.delete('deleted', { level: 'ONE' });
  await patient.put(LOST_KEYS[1]!, 'new', { level: 'ONE' });
  t.deepEqual([(await patient.get('deleted')).found, (await patient.get(LOST_KEYS[1]!)).value], [false, 'new']);
  t.like(await (await single.admin()).scrub(), [{ step: { phase: 'done', damaged: 0, left: 0 } }]);
  t.false(disk.wasMovedAside(node!));
});

test.serial('with one replica a node exits on a damaged table, and keeps its store for a salvage', async (t) => {
  const node = single.nodes[0]!;
  damageFooter(node);
  t.like(await (await single.admin()).scrub(), [{ step: { phase: 'failed', needsRecovery: true } }]);
  await until(() => !single.nodes[0]!.running);
  t.regex(readFileSync(join(node.folder, 'node.log'), 'utf8'), /No other node has a copy.*npx fulcrum salvage/);
  t.deepEqual(
    readdirSync(node.folder).filter((name) => /^(damaged-|run\.json|store)/.test(name)),
    ['store'],
  );
  t.is((await cliIn(root)('salvage', node.folder, '--to', 'salvaged')).code, 0);
});
