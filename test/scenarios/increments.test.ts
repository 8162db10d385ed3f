/** Runs the workload of the `increments` scenario on real processes. Each fault lasts until it has had an effect. */
import test from 'ava';
import { pairOperations, type Operation } from '../../chaos/checkers/operation.js';
import { parseHistory, serializeHistory } from '../../chaos/history.js';
import {
  check,
  findScenario,
  recordHistory,
  renderVerdicts,
  startChaosCluster,
  type HistoryEvent,
} from '../../chaos/index.js';
import { Callers } from '../../chaos/run/callers.js';
import { recordFinalReads } from '../../chaos/run/replica-convergence.js';
import { connectPinnedClients } from '../../chaos/run/run-scenario.js';
import { WORKLOADS } from '../../chaos/workloads.js';
import { FulcrumError } from '../../src/core/errors.js';
import { until } from '../until.js';

const INCREMENTS_PER_FAULT = 15;

const isSum = ({ by, outcome }: Operation): boolean => by !== undefined && outcome === 'ok';

test('increments have the right sums while replies are lost and nodes are partitioned and killed', async (t) => {
  const cluster = await startChaosCluster({ policy: 'PC/EC', toxiproxy: 'embedded' });
  t.teardown(() => cluster.stop());
  const { workloads } = await findScenario('increments');
  const workload = WORKLOADS[workloads[0]!]({ levels: ['QUORUM'], timeoutMs: 2_000 });
  const history: HistoryEvent[] = [];
  const clients = await connectPinnedClients(cluster);
  const callers = new Callers({ clients, workloads: [workload], seed: 1, pauseMs: 30, into: history });
  t.teardown(() => callers.stop());
  const further = async (count: number, what: string, matches: (one: Operation) => boolean): Promise<void> => {
    const since = history.length;
    const found = (): number => pairOperations(history).filter((one) => one.start >= since && matches(one)).length;
    await until(() => found() >= count, `${count} more increments ${what}`);
  };
  await further(INCREMENTS_PER_FAULT, 'succeed', isSum);

  // n1 applies this increment, but no reply arrives in time.
  const direct = recordHistory(clients.get('n1')!, { into: history });
  await cluster.latency('n1', 'clients', 500);
  await until(async () => {
    const error: unknown = await direct
      .increment(workload.keys[0]!, 1, { timeoutMs: 200 })
      .catch((cause: unknown) => cause);
    return error instanceof FulcrumError && !error.definite;
  });
  await further(INCREMENTS_PER_FAULT, 'succeed while n1 replies late', isSum);
  await cluster.heal();
  await cluster.partition('n1 | n2 n3');
  await further(INCREMENTS_PER_FAULT, 'succeed in the majority', isSum);
  await cluster.heal();
  await cluster.kill('n2');
  await further(INCREMENTS_PER_FAULT, 'succeed without n2', isSum);
  await callers.stop();
  await recordFinalReads(workload.keys, clients.get('n3')!, history);

  const result = check(parseHistory(serializeHistory(history)), { replicas: 3 });
  t.log(result.outcomes);
  t.is(result.verdict, 'valid', renderVerdicts(result));
  const at = history.findLastIndex(({ type, kind }) => type === 'ok' && kind === 'put');
  t.is(check(history.with(at, { ...history[at]!, value: '(1000000)' })).verdict, 'invalid');
});
