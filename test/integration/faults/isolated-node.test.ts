/** One node is partitioned from its peers. Clients still reach all nodes, so no call should fail. */
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { FulcrumError, type Client, type ClientEvent } from '../../../src/index.js';
import { clientOf, sharedChaosCluster } from '../shared-cluster.js';

const CALLERS = 64;
const BETWEEN_CALLS_MS = 50;
/** Enough keys for each node to be the primary of about a third. */
const KEYS = 60;
/** Number of calls to observe in each phase, after the client has detected the change. */
const CALLS = 2_000;
const WAIT_MS = 60_000;
/** A generous timeout, because the test checks routing rather than latency. */
const TIMEOUT_MS = 30_000;

/** Alternates reads and writes until stopped, counting successes and failures per phase. */
class Load {
  readonly counts: Record<string, { done: number; failed: number }> = {};
  readonly #callers: Promise<void>[];
  #phase = '';
  #isStopping = false;

  constructor(client: Client) {
    this.begin('before');
    this.#callers = Array.from({ length: CALLERS }, (_, caller) => this.#run(client, caller));
  }

  begin(phase: string): void {
    this.#phase = phase;
    this.counts[phase] = { done: 0, failed: 0 };
  }

  async hasDone(count: number): Promise<boolean> {
    const { done } = this.counts[this.#phase]!;
    return waitUntil(() => this.counts[this.#phase]!.done >= done + count, WAIT_MS);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#callers);
  }

  async #run(client: Client, caller: number): Promise<void> {
    for (let call = caller; !this.#isStopping; call += 1) {
      const key = `key-${call % KEYS}`;
      try {
        await (call % 2 === 0 ? client.put(key, call) : client.get(key));
        this.counts[this.#phase]!.done += 1;
        await sleep(BETWEEN_CALLS_MS);
      } catch (error) {
        if (!(error instanceof FulcrumError)) throw error;
        this.counts[this.#phase]!.failed += 1;
        await sleep(1);
      }
    }
  }
}

test.serial('no call fails when one node is partitioned from its peers or when the partition heals', async (t) => {
  const cluster = await sharedChaosCluster();
  const client = await clientOf(t, cluster, { timeoutMs: TIMEOUT_MS });
  const told: ClientEvent[] = [];
  client.onEvent((event) => told.push(event));
  const load = new Load(client);
  t.true(await load.hasDone(CALLS));

  load.begin('cut');
  await cluster.partition('n1 | n2 n3');
  const isBypassed = (): boolean => told.some((one) => one.kind === 'failover' && one.why === 'minority');
  t.true(await waitUntil(isBypassed, WAIT_MS), 'the client fails over from n1');
  t.true(await load.hasDone(CALLS));

  load.begin('healed');
  told.length = 0;
  await cluster.heal();
  t.true(await waitUntil(() => told.some(({ kind }) => kind === 'failback'), WAIT_MS), 'n1 is used again');
  t.true(await load.hasDone(CALLS));
  await load.stop();
  t.log(JSON.stringify(load.counts));
  for (const [phase, { failed }] of Object.entries(load.counts)) t.is(failed, 0, phase);
});
