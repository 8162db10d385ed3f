/** A mirror maintained by a watch must converge with the cluster despite node, network and watcher failures. */
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import type { ChaosCluster } from '../../../chaos/index.js';
import { FulcrumError, type Client } from '../../../src/index.js';
import { sharedChaosCluster } from '../shared-cluster.js';
import { untilAnswered } from '../calls/client-helpers.js';
import { until } from '../../until.js';

const PREFIX = 'mirror/';
const WRITERS = 4;
const KEYS_EACH = 10;
/** Number of changes after which the watcher is discarded and a new one resumes from its cursor. */
const CHANGES_PER_WATCHER = 60;
const BETWEEN_WRITES_MS = 20;

/** Writes increasing numbers to this writer's keys. Every seventh operation is a delete. */
async function write(db: Client, writer: number, isOver: () => boolean): Promise<number> {
  let written = 0;
  for (let step = 1; !isOver(); step += 1) {
    const key = `${PREFIX}${writer}/${step % KEYS_EACH}`;
    const call = step % 7 === 0 ? db.delete(key) : db.put(key, step);
    await call.then(
      () => (written += 1),
      (error: unknown) => {
        if (!(error instanceof FulcrumError)) throw error;
      },
    );
    await sleep(BETWEEN_WRITES_MS);
  }
  return written;
}

/** Rebuilds the data from watch events and records events that arrive out of order. */
class Mirror {
  readonly values = new Map<string, number>();
  readonly problems: string[] = [];
  readonly #highest = new Map<string, number>();
  snapshots = 0;
  lives = 0;
  #cursor: string | undefined;

  async keep(cluster: ChaosCluster, end: AbortSignal): Promise<void> {
    while (!end.aborted) {
      this.lives += 1;
      // Connecting fails while all nodes are down.
      await using db = await until(() => cluster.connect().catch(() => undefined));
      let left = CHANGES_PER_WATCHER;
      const from = this.#cursor === undefined ? { snapshot: true } : { cursor: this.#cursor };
      for await (const change of db.watch<number>({ prefix: PREFIX, signal: end, ...from })) {
        this.#take(change.key, change.value);
        if (change.snapshot) this.snapshots += 1;
        this.#cursor = change.cursor;
        left -= 1;
        if (left === 0) break;
      }
    }
  }

  #take(key: string, value: number | undefined): void {
    if (value === undefined) return void this.values.delete(key);
    const before = this.#highest.get(key) ?? 0;
    if (value < before) this.problems.push(`${key}: ${value} after ${before}`);
    this.#highest.set(key, value);
    this.values.set(key, value);
  }
}

async function isSame(db: Client, { values }: Mirror): Promise<boolean> {
  let keys = 0;
  for await (const { key, value } of db.scan({ prefix: PREFIX, level: 'QUORUM' })) {
    if (values.get(key) !== value) return false;
    keys += 1;
  }
  return keys === values.size;
}

test.serial('a watch misses no change across partitions, node crashes and watcher restarts', async (t) => {
  t.timeout(300_000);
  const cluster = await sharedChaosCluster();
  await using db = await cluster.connect();
  const mirror = new Mirror();
  const end = new AbortController();
  const mirroring = mirror.keep(cluster, end.signal);
  let isOver = false;
  const writing = Array.from({ length: WRITERS }, (_, writer) => write(db, writer, () => isOver));
  const goesOn = async (what: string): Promise<void> => {
    const before = mirror.lives;
    await until(() => mirror.lives > before, what);
  };
  await goesOn('before any fault');
  await cluster.partition('n1 | n2 n3');
  await goesOn('while a node is cut off');
  await cluster.heal();
  await cluster.kill('n2');
  await goesOn('while a node is down');
  await cluster.restart('n2');
  await goesOn('after the node restarts');
  // Killing all nodes discards every in-memory change history.
  await Promise.all(['n1', 'n2', 'n3'].map((node) => cluster.kill(node)));
  await Promise.all(['n1', 'n2', 'n3'].map((node) => cluster.restart(node)));
  await goesOn('after all were killed');
  isOver = true;
  const written = await Promise.all(writing);
  await until(() => untilAnswered(() => isSame(db, mirror)), 'the mirror matches the cluster');
  end.abort();
  await mirroring;
  t.deepEqual(mirror.problems, []);
  t.true(mirror.snapshots > 0);
  t.log(
    `${written.reduce((sum, one) => sum + one)} writes, ${mirror.lives} watchers, ${mirror.snapshots} snapshot values`,
  );
});
