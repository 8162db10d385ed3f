/** Shows the HTTP gateway's cache in front of a distant cluster. */
import { startChaosCluster } from '../../../chaos/chaos-cluster.js';
import { fact, quoted, timeText } from '../../console/tour/measurements.js';
import type { TourFact } from '../../console/tour/step-types.js';
import { retryableRefusal } from '../../core/errors.js';
import type { Client } from '../../index.js';
import { startLocalGateway } from './local-gateway.js';
import { medianMs, timed, TIMEOUT_MS, type Pattern } from './pattern.js';

const DISTANCE_MS = 80;
const REQUESTS = 30;
const MAX_AGE_MS = 60_000;

export const edgeCaching: Pattern = {
  name: 'edge-caching',
  title: 'Edge caching',
  lead: `A cache near the users answers repeated reads without asking the distant store, but its copy can be out of date. Here, the HTTP gateway is ${DISTANCE_MS} ms from the cluster, and gets ${REQUESTS} requests for one price.`,
  manual: 'docs/interfaces/gateway.md#caching',
  async *run() {
    await using cluster = await startChaosCluster({ nodes: 1 });
    await using revalidating = await startLocalGateway(cluster);
    await using caching = await startLocalGateway(cluster, MAX_AGE_MS);
    const writer = await cluster.connect({ timeoutMs: TIMEOUT_MS });
    await cluster.latency('n1', 'clients', DISTANCE_MS);
    yield {
      title: 'By default, the gateway checks its copy with the cluster on every request',
      facts: await readPrice(revalidating.port, writer, 'price/pen'),
    };
    yield {
      title: `With --max-age ${MAX_AGE_MS / 1_000}s, it serves its copy for that long without a check`,
      facts: await readPrice(caching.port, writer, 'price/book'),
    };
  },
};

async function readPrice(port: number, writer: Client, key: string): Promise<TourFact[]> {
  const get = async (): Promise<{ readonly isHit: boolean; readonly price: unknown }> => {
    const response = await fetch(`http://127.0.0.1:${port}/kv/${key}`);
    if (!response.ok) throw retryableRefusal('UNAVAILABLE', `The gateway answered: ${await response.text()}`);
    return { isHit: /; hit\b/.test(response.headers.get('cache-status') ?? ''), price: await response.json() };
  };
  const [before, after] = [10, 12];
  await writer.put(key, before);
  const requests = [];
  for (let index = 0; index < REQUESTS; index += 1) requests.push(await timed(get));
  const forwarded = requests.filter(({ result }) => !result.isHit).length;
  const ms = medianMs(requests);
  await writer.put(key, after);
  const { price } = await get();
  const stale = price !== after;
  return [
    fact(
      `Requests that reach the cluster: ${forwarded} of ${REQUESTS}. The median request takes ${timeText(ms)}.`,
      { forwarded, ms },
      forwarded === REQUESTS,
    ),
    fact(
      `Another client changes the price from ${before} to ${after}. The gateway ${stale ? 'still ' : ''}returns ${quoted(price)}.`,
      { stale },
      stale,
    ),
  ];
}
