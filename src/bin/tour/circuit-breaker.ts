/**
 * Shows the SDK's circuit breaker. The cluster has one node, because with more the SDK would avoid a frozen or slow
 * node even without a breaker.
 */
import type { LocalCluster } from '../../../cluster/local-cluster.js';
import { startCluster } from '../../../cluster/start-cluster.js';
import { fact, resultOrError, timeText } from '../../console/tour/measurements.js';
import type { TourFact } from '../../console/tour/step-types.js';
import { FulcrumError } from '../../core/errors.js';
import type { BreakerState, ConnectOptions } from '../../index.js';
import { medianMs, timed, until, type Pattern } from './pattern.js';

const CALLERS = 20;
const READS_PER_CALLER = 5;
const CALL_TIMEOUT_MS = 500;

export const circuitBreaker: Pattern = {
  name: 'circuit-breaker',
  title: 'Circuit breaker',
  lead: `After repeated failures, a circuit breaker opens and fails calls at once, until test calls succeed. Here, the only node freezes while ${CALLERS} callers send ${CALLERS * READS_PER_CALLER} reads, each with a timeout of ${CALL_TIMEOUT_MS} ms.`,
  manual: 'docs/sdk/client.md#retries-hedging-and-circuit-breakers',
  async *run() {
    await using cluster = await startCluster({ nodes: 1 });
    yield { title: 'Without a circuit breaker', facts: await readDuringFreeze(cluster, false) };
    yield { title: "With the SDK's default circuit breaker", facts: await readDuringFreeze(cluster, undefined) };
  },
};

async function readDuringFreeze(cluster: LocalCluster, breaker: ConnectOptions['breaker']): Promise<TourFact[]> {
  await using client = await cluster.connect({ breaker, attemptTimeoutMs: CALL_TIMEOUT_MS });
  const states: BreakerState['kind'][] = ['closed'];
  client.onEvent((event) => {
    if (event.kind === 'breaker') states.push(event.to.kind);
  });
  /** Describes the breaker's changes since the previous call. */
  const changes = (): TourFact[] => {
    if (states.length === 1) return [];
    const path = states.map((state) => (state === 'halfOpen' ? 'half-open' : state)).join(' → ');
    states.splice(0, states.length - 1);
    return [fact(`The breaker changes: ${path}.`, { path })];
  };

  await cluster.pause('n1');
  const read = () => timed(() => resultOrError(client.get('key', { timeoutMs: CALL_TIMEOUT_MS })));
  const calls: Awaited<ReturnType<typeof read>>[] = [];
  for (let round = 0; round < READS_PER_CALLER; round += 1)
    calls.push(...(await Promise.all(Array.from({ length: CALLERS }, read))));
  // The client delivers its events asynchronously.
  await until('the breaker reports its state', () => states.at(-1) === client.breakers[0]!.state.kind);
  const refused = calls.filter(({ result }) => result instanceof FulcrumError && result.code === 'CIRCUIT_OPEN');
  const waited = calls.filter((call) => call.result instanceof FulcrumError && !refused.includes(call));
  const facts = [
    fact(
      `${waited.length} reads wait ${timeText(medianMs(waited))} each, and then fail.`,
      { waited: waited.length },
      true,
    ),
    ...changes(),
  ];
  if (refused.length > 0) {
    const text = `${refused.length} reads fail with CIRCUIT_OPEN after ${timeText(medianMs(refused))}, without being sent.`;
    facts.push(fact(text, { refused: refused.length }));
  }

  await cluster.resume('n1');
  await until('the node serves reads again', async () => {
    const result = await resultOrError(client.get('key'));
    return !(result instanceof FulcrumError) && states.at(-1) === 'closed';
  });
  return [...facts, fact('The node resumes, and reads succeed again.'), ...changes()];
}
