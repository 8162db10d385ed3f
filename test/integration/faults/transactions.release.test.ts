/** Transfers between accounts on real processes, through kills, partitions, a membership change and a backup. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { startChaosCluster } from '../../../chaos/index.js';
import { connect } from '../../../src/index.js';
import { until } from '../../until.js';
import { putAll } from '../calls/client-helpers.js';
import { cliIn, ownPorts, RunningCli, workFolder } from '../cli/run-cli.js';
import { Bank, checkRetries } from './bank-load.js';
import { ACCOUNTS, BALANCE, sumOf, TOTAL } from './bank.js';

/** These sort between the accounts, so that a backup reads the accounts at different times. */
const FILLERS = Array.from({ length: 2_400 }, (_, index) => ({ key: `account/3/${index}`, value: index }));

/** Counting the locks takes a call for each copy of each key. */
const BETWEEN_INSPECTIONS_MS = 1_000;

async function checkRestore(t: ExecutionContext, folder: string): Promise<void> {
  for (const args of [
    ['backup', 'b', '--verify'],
    ['restore', 'b', '--nodes', '1'],
    ['up', '--detach', ...(await ownPorts())],
  ]) {
    const { code, err } = await cliIn(folder)(...args);
    t.is(code, 0, err);
  }
  await using db = await connect({ cluster: join(folder, '.fulcrum', 'cluster.json'), timeoutMs: 30_000 });
  t.is(sumOf(await db.snapshot<number>(ACCOUNTS)), TOTAL);
}

test('transfers keep their total in snapshots and a backup, leave no lock and apply once, under faults', async (t) => {
  t.timeout(600_000);
  const folder = await workFolder(t);
  const cluster = await startChaosCluster();
  t.teardown(() => cluster.stop());
  const db = await cluster.connect({ timeoutMs: 30_000 });
  await putAll(db, [...FILLERS, ...ACCOUNTS.map((key) => ({ key, value: BALANCE }))]);
  const bank = new Bank(t, cluster, db);
  await bank.progress();

  // The rate limit makes the backup overlap with the faults.
  const backup = new RunningCli(folder, ['backup', 'b', '--cluster', cluster.file, '--rate', '20000', '--json']);
  t.teardown(() => void backup.child.kill('SIGKILL'));
  await until(() => existsSync(join(folder, 'b')) || backup.child.exitCode !== null);
  const faults = [
    () => cluster.kill('n1'),
    () => cluster.partition('n2 | n1 n3'),
    () => cluster.add(),
    () => cluster.partition('n3 > n1'),
  ];
  for (const fault of faults) {
    await bank.interrupt(fault);
    await bank.progress();
    await cluster.heal();
  }
  const { code, out, err } = await backup.finished;
  t.is(code, 0, out + err);
  t.true((JSON.parse(out) as { overrides: number }).overrides > 0);
  await bank.stopSnapshots();
  t.deepEqual([...new Set(bank.totals)], [TOTAL]);

  const locks = await bank.abandonLocks('n2');
  const killedMs = performance.now();
  await cluster.heal();
  const healedMs = performance.now();
  await until(async () => (await bank.locks()) === 0 || sleep(BETWEEN_INSPECTIONS_MS, false));
  const since = (ms: number): number => Math.round(performance.now() - ms);
  t.log(
    `${locks} locked copies were released ${since(killedMs)} ms after the kill, ${since(healedMs)} ms after the restart`,
  );
  t.log(
    `${bank.clients.reduce((sum, { latest }) => sum + latest.applied, 0)} transfers, ${bank.totals.length} snapshots`,
  );

  await checkRetries(t, bank);
  await cluster.stop();
  await checkRestore(t, folder);
});
