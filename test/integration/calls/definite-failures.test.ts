/** Checks that a write whose error says "not applied" (`definite`) never takes effect, even during node failures. */
import { setTimeout as sleep } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { check, renderVerdicts } from '../../../chaos/check.js';
import type { HistoryEvent } from '../../../chaos/history.js';
import { recordHistory, type RecordedClient } from '../../../chaos/record-history.js';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { FulcrumError, type ClientOptions } from '../../../src/index.js';
import { until } from '../../until.js';
import { untilAnswered } from './client-helpers.js';

const DEFINITE_FAILURES_PER_FAULT = 20;
const BETWEEN_CALLS_MS = 15;
const KEYS = Array.from({ length: 6 }, (_, index) => `account/${index}`);

/** Client options that cause early failures: timeouts, open circuit breakers, throttling and full queues. */
const CLIENTS: readonly ClientOptions[] = [
  { name: 'plain' },
  {
    name: 'hasty',
    attemptTimeoutMs: 60,
    timeoutMs: 150,
    hedge: { writes: true, samplesMin: 10 },
    breaker: { callsMin: 5 },
  },
  { name: 'slow', throttle: { ratePerSecond: 40, burst: 5 }, timeoutMs: 250 },
  { name: 'narrow', maxInFlight: 2, maxWaiting: 3, timeoutMs: 400 },
];

/** How one write ended. */
interface Write {
  readonly caller: string;
  readonly error?: FulcrumError;
}

/** Runs reads and writes until `isOver`. Every written value is unique, so the checker can trace it. */
async function work(client: RecordedClient, name: string, isOver: () => boolean, writes: Write[]): Promise<void> {
  for (let turn = 0; !isOver(); turn += 1) {
    const key = KEYS[(turn * 7 + name.length) % KEYS.length]!;
    const value = `${name}-${turn}`;
    const giveUp = new AbortController();
    const { signal } = giveUp;
    if (turn % 9 === 0) setTimeout(() => giveUp.abort(), turn % 13);
    const isWrite = turn % 3 !== 0;
    try {
      if (!isWrite) await client.get(key, { level: 'QUORUM', signal });
      else if (turn % 3 === 1) await client.put(key, value, { signal });
      else await client.update(key, () => value, { signal, attempts: 2 });
      if (isWrite) writes.push({ caller: name });
    } catch (error) {
      if (!(error instanceof FulcrumError)) throw error;
      if (isWrite) writes.push({ caller: name, error });
    }
    await sleep(BETWEEN_CALLS_MS);
  }
}

/** Removes the majority twice. Each fault starts after a successful write, and lasts until it has failed many. */
async function faults(cluster: LocalCluster, writes: readonly Write[], callers: number): Promise<void> {
  const untilWrites = (isEnough: (later: readonly Write[]) => boolean): Promise<void> => {
    const first = writes.length;
    return until(() => isEnough(writes.slice(first)), isEnough.toString());
  };
  const oneSucceeded = (later: readonly Write[]): boolean => later.some(({ error }) => error === undefined);
  const everyCallerFailed = (later: readonly Write[]): boolean =>
    new Set(later.filter(({ error }) => error !== undefined).map(({ caller }) => caller)).size === callers &&
    later.filter(({ error }) => error?.definite).length >= DEFINITE_FAILURES_PER_FAULT;

  await untilWrites(oneSucceeded);
  await cluster.kill('n1');
  await cluster.pause('n3');
  await untilWrites(everyCallerFailed);
  await cluster.resume('n3');
  await cluster.restart('n1');
  await untilWrites(oneSucceeded);
  await cluster.kill('n2');
  await cluster.kill('n3');
  await untilWrites(everyCallerFailed);
  await Promise.all([cluster.restart('n2'), cluster.restart('n3')]);
  await untilWrites(oneSucceeded);
}

async function recorded(t: ExecutionContext, cluster: LocalCluster, into: HistoryEvent[]): Promise<RecordedClient[]> {
  return Promise.all(
    CLIENTS.map(async (options) => {
      const client = await cluster.connect(options);
      t.teardown(() => client.close());
      return recordHistory(client, { into, process: options.name! });
    }),
  );
}

test.serial('a write reported as not applied is never visible while nodes are killed and paused', async (t) => {
  const cluster = await startCluster({ nodes: 3, replicas: 3 });
  t.teardown(() => cluster.stop());
  const history: HistoryEvent[] = [];
  const clients = await recorded(t, cluster, history);
  const state = { isOver: false };
  const writes: Write[] = [];
  // Two callers per client, so that some updates queue behind others.
  const callers = clients.flatMap((client, index) =>
    ['a', 'b'].map((caller) => work(client, `${CLIENTS[index]!.name}-${caller}`, () => state.isOver, writes)),
  );
  try {
    await faults(cluster, writes, callers.length);
  } finally {
    state.isOver = true;
    await Promise.all(callers);
  }
  for (const key of KEYS) await untilAnswered(() => clients[0]!.get(key, { level: 'QUORUM' }));

  const result = check(history, { replicas: 3 });
  const definite = result.verdicts.find(({ checker }) => checker === 'definite-failures')!;
  t.true(definite.checkedOperations > 5, `only ${definite.checkedOperations} writes failed definitely`);
  t.not(result.verdict, 'invalid', renderVerdicts(result));
  t.is(definite.verdict, 'valid');
});
