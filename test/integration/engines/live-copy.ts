/** Shared test of `fulcrum copy` from a live cluster to any engine. */
import { readdirSync } from 'node:fs';
import type { ExecutionContext } from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { connect } from '../../../src/index.js';
import { putAll } from '../calls/client-helpers.js';
import { RunningCli, workFolder, type Finished } from '../cli/run-cli.js';

const CRASH = new URL('crash-after-checkpoint.js', import.meta.url).href;
/** More than three of the copy's batches. */
const KEYS = 800;
const WAIT_MS = 60_000;
const QUORUM = { level: 'QUORUM' } as const;

interface Verdict {
  readonly same: boolean;
  readonly missing: readonly string[];
  readonly extra: readonly string[];
  readonly different: readonly string[];
}

/** Checks resuming, --verify and --follow. `url` must point to an empty store. */
export async function assertLiveCopy(t: ExecutionContext, url: string): Promise<void> {
  t.timeout(300_000);
  await using cluster = await startCluster();
  await using here = await cluster.connect();
  await using there = await connect({ url, timeoutMs: 30_000 });
  const keys = Array.from({ length: KEYS }, (_, index) => `k${String(index).padStart(5, '0')}`);
  await putAll(
    here,
    keys.map((key, index) => ({ key, value: index % 3 === 0 ? Buffer.from(key) : { key, index } })),
  );
  await here.put('k00002', 'not for ever', { ttlMs: 3_600_000 });

  const folder = await workFolder(t);
  const args = ['copy', '--to', url, '--nodes', cluster.addresses.join(','), '--json'];
  const begin = (...more: readonly string[]): RunningCli => new RunningCli(folder, [...args, ...more]);
  const verdict = async (): Promise<[Finished['code'], Verdict]> => {
    const { code, out, err } = await begin('--verify').finished;
    return [code, JSON.parse(out || `{"error": ${JSON.stringify(err)}}`) as Verdict];
  };

  const first = new RunningCli(folder, args, undefined, { NODE_OPTIONS: `--import ${CRASH}` });
  await first.finished;
  t.is(first.child.signalCode, 'SIGKILL', first.err);
  // Change and delete both keys that were already copied and keys that the interrupted copy has not reached.
  for (const key of [keys[0]!, keys[KEYS - 1]!]) await here.delete(key, QUORUM);
  for (const key of [keys[1]!, keys[KEYS - 2]!]) await here.put(key, 'changed', QUORUM);
  const second = await begin().finished;
  t.is(second.code, 0, second.out + second.err);
  const { continued, copied } = JSON.parse(second.out) as { continued: boolean; copied: number };
  t.true(continued && copied < KEYS, `${copied} of ${KEYS} keys were copied the second time`);
  t.deepEqual(readdirSync(folder), []);
  t.like(await verdict(), [0, { same: true, missing: [], extra: [], different: [] }]);
  t.true(((await there.get('k00002', QUORUM)).expiresAtMs ?? 0) > Date.now());

  const following = begin('--follow');
  await following.waitForOutput(/has caught up/);
  await here.put('later', 1, QUORUM);
  t.true(await waitUntil(async () => (await there.get('later', QUORUM)).found, WAIT_MS), following.err);
  await here.delete('later', QUORUM);
  t.true(await waitUntil(async () => !(await there.get('later', QUORUM)).found, WAIT_MS));
  await here.put('last', 1, QUORUM);
  following.child.kill('SIGINT');
  t.is((await following.finished).code, 0, following.err);
  t.true((await there.get('last', QUORUM)).found);

  // The checkpoint remains, but the destination loses keys, and one of its clients acquires a lock.
  await there.deleteMany(['last', keys[3]!], QUORUM);
  const lease = await there.lock('last', { ttlMs: 600_000 });
  const again = await begin().finished;
  t.is(again.code, 1, again.out);
  t.regex(again.out, /held locks in the destination were not copied: 1 \(last\)/);
  t.like((await there.get('last', QUORUM)).value, { token: lease.token });
  await lease.release();
  await there.put('last', 1, QUORUM);

  await here.put('only here', 1, QUORUM);
  await there.put('only there', 1, QUORUM);
  await there.put(keys[1]!, 'another', QUORUM);
  t.like(await verdict(), [1, { same: false, missing: ['only here'], extra: ['only there'], different: [keys[1]!] }]);
}
