/** Shows a node's rate limit. */
import { startCluster, type StartClusterOptions } from '../../../cluster/start-cluster.js';
import { fact, resultOrError, timeText } from '../../console/tour/measurements.js';
import type { TourFact } from '../../console/tour/step-types.js';
import { FulcrumError } from '../../core/errors.js';
import type { Client } from '../../index.js';
import type { Pattern } from './pattern.js';

const LIMIT = { burst: 20, ratePerSecond: 10 };
const FLOOD_READS = 200;
const QUIET_READS = 10;

export const tokenBucket: Pattern = {
  name: 'token-bucket',
  title: 'Token bucket',
  lead: `A node gives each client a bucket of tokens that refills at a fixed rate, and each request takes one. Here, a greedy client sends ${FLOOD_READS} reads at once, and a quiet client sends ${QUIET_READS}.`,
  manual: 'docs/operations/load.md#rate-limits',
  async *run() {
    yield { title: 'Without a limit', facts: await flood(undefined) };
    yield {
      title: `With a bucket of ${LIMIT.burst} tokens that gains ${LIMIT.ratePerSecond} per second`,
      facts: await flood(LIMIT),
    };
  },
};

async function flood(clientLimit: StartClusterOptions['clientLimit']): Promise<TourFact[]> {
  await using cluster = await startCluster({ nodes: 1, clientLimit });
  const greedy = await cluster.connect({ name: 'greedy' });
  const quiet = await cluster.connect({ name: 'quiet' });
  const [many, few] = await Promise.all([readAtOnce(greedy, FLOOD_READS), readAtOnce(quiet, QUIET_READS)]);
  const text =
    many.throttled === 0
      ? `The greedy client gets ${many.served} reads served in ${timeText(many.ms)}. Nothing slows it down.`
      : `The greedy client gets ${many.served} reads served, in each second: ${many.perSecond}. ${many.throttled} fail with THROTTLED, because no token comes before their timeout.`;
  return [
    fact(text, many, many.throttled === 0),
    fact(`The quiet client gets ${few.served} reads served in ${timeText(few.ms)}.`, few),
  ];
}

async function readAtOnce(
  client: Client,
  reads: number,
): Promise<{ served: number; throttled: number; perSecond: string; ms: number }> {
  const startedMs = performance.now();
  const calls = await Promise.all(
    Array.from({ length: reads }, async (_, index) => {
      const result = await resultOrError(client.get(`key/${index}`));
      return { result, ms: performance.now() - startedMs };
    }),
  );
  const served = calls.filter(({ result }) => !(result instanceof FulcrumError));
  const ms = Math.max(0, ...served.map((call) => call.ms));
  const servedIn = (second: number): number => served.filter((call) => Math.floor(call.ms / 1_000) === second).length;
  return {
    served: served.length,
    throttled: calls.filter(({ result }) => result instanceof FulcrumError && result.code === 'THROTTLED').length,
    perSecond: Array.from({ length: Math.floor(ms / 1_000) + 1 }, (_, second) => servedIn(second)).join(', '),
    ms: Math.round(ms),
  };
}
