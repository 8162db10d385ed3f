/** Transactions on real processes that are killed. transactions.release.test.ts adds other faults and a backup. */
import test from 'ava';
import { ACCOUNTS as RECORDED_ACCOUNTS, checkTotals } from '../../../chaos/bank/accounts.js';
import { withVerdict } from '../../../chaos/check.js';
import { pairOperations } from '../../../chaos/checkers/operation.js';
import { check, recordHistory, renderVerdicts, type HistoryEvent } from '../../../chaos/index.js';
import { Callers } from '../../../chaos/run/callers.js';
import { WORKLOADS } from '../../../chaos/workloads.js';
import { startCluster } from '../../../cluster/index.js';
import { until } from '../../until.js';
import { putAll, untilAnswered } from '../calls/client-helpers.js';
import { Bank, checkRetries } from './bank-load.js';
import { ACCOUNTS, BALANCE, TOTAL } from './bank.js';

const COMMITS_PER_PHASE = 5;

function commitsIn(history: readonly HistoryEvent[]): number {
  return pairOperations(history).filter(({ kind, outcome }) => kind === 'commit' && outcome === 'ok').length;
}

test('transactions stay atomic and serializable when one node or all nodes are killed during commits', async (t) => {
  t.timeout(600_000);
  const cluster = await startCluster();
  t.teardown(() => cluster.stop());
  const db = await cluster.connect({ timeoutMs: 30_000 });
  await putAll(
    db,
    ACCOUNTS.map((key) => ({ key, value: BALANCE })),
  );
  const bank = new Bank(t, cluster, db);
  // The bank's processes are killed too, so callers in this process record the history, on accounts of their own.
  const history: HistoryEvent[] = [];
  const clients = new Map([
    ['a', db],
    ['b', await cluster.connect()],
  ]);
  const workloads = [WORKLOADS.bank({ levels: ['QUORUM'], timeoutMs: 2_000 })];
  const callers = new Callers({ clients, workloads, seed: 1, pauseMs: 200, into: history });
  t.teardown(() => callers.stop());
  const moreCommits = (): Promise<void> => {
    const goal = commitsIn(history) + COMMITS_PER_PHASE;
    return until(() => commitsIn(history) >= goal);
  };
  await Promise.all([bank.progress(), moreCommits()]);

  await bank.interrupt(async () => {
    await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id)));
    await Promise.all(cluster.nodes.map(({ id }) => cluster.restart(id)));
  });
  await Promise.all([bank.progress(), moreCommits()]);
  await bank.stopSnapshots();
  t.deepEqual([...new Set(bank.totals)], [TOTAL]);

  await bank.abandonLocks('n2');
  await cluster.restart('n2');
  await Promise.all([checkRetries(t, bank), moreCommits()]);
  await callers.stop();
  const reader = recordHistory(db, { into: history });
  await untilAnswered(() => reader.snapshot(RECORDED_ACCOUNTS));
  const result = withVerdict(check(history, { replicas: 3 }), checkTotals(pairOperations(history)));
  t.log(result.outcomes);
  t.is(result.verdict, 'valid', renderVerdicts(result));
});
