/** Runs the standard workloads and checkers against real Cassandra nodes, with every supported fault. */
import { parseScenario } from '../../../chaos/scenario/parse.js';
import { runScenario } from '../../../chaos/run/run-scenario.js';
import { pacedByProgress, SUCCESSES_MIN } from '../../scenarios/paced-by-progress.js';
import { withCassandra } from './with-cassandra.js';

const SCENARIO = `
title Everything
about Each fault that the harness knows for Cassandra.
workload register counters
seconds 16

at 1s for 5s   partition n1 > n2
at 1s for 5s   latency n2 n3 300ms
at 1s for 5s   bandwidth clients n1 100KB/s
at 7s for 5s   partition n1 | n2 n3
at 7s for 5s   resets n2 n3
at 13s for 3s  pause n1
at 13s for 3s  kill n2
`;

withCassandra('network and process faults take effect on Cassandra, and all guarantees hold', async (t) => {
  t.timeout(600_000);
  const scenario = parseScenario('everything', SCENARIO);
  const { result, spans } = await runScenario(scenario, {
    engine: 'cassandra',
    policy: 'PA/EL',
    seed: 7,
    pauseMs: 20,
    watcher: pacedByProgress(),
  });
  t.deepEqual(
    spans.filter(({ confirmedMs, problem }) => confirmedMs === undefined || problem !== undefined),
    [],
  );
  t.is(spans.length, scenario.steps.length);
  t.is(result.verdict, 'valid', JSON.stringify(result.verdicts.flatMap(({ violations }) => violations.slice(0, 2))));
  t.true(result.outcomes.ok >= SUCCESSES_MIN);
  t.true(result.verdicts.find(({ checker }) => checker === 'convergence')!.checkedOperations > 0);
});
