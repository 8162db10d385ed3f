import { existsSync } from 'node:fs';
import { mkdir, readdir, symlink } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import test from 'ava';
import { folderOf, readClusterFile } from '../../../src/adapters/cluster-file/cluster-file.js';
import { PORT_RESERVATIONS_FOLDER } from '../../../cluster/processes/ports.js';
import { processState } from '../../../cluster/processes/process-state.js';
import { runningNode } from '../../../cluster/processes/run-file.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { cliIn, RunningCli, workFolder } from './run-cli.js';

const MINUTES_5 = 300_000;
const WAIT_MS = 60_000;

interface Report {
  readonly steps: readonly {
    readonly step: number;
    readonly title: string;
    readonly facts: readonly { readonly text: string; readonly figures: Readonly<Record<string, unknown>> }[];
  }[];
}

test('tour runs six steps on a temporary cluster and reports real results', async (t) => {
  t.timeout(MINUTES_5);
  const folder = await workFolder(t);
  const { code, out, err } = await cliIn(folder)('tour', '--json');
  t.is(code, 0, err);
  const { steps } = JSON.parse(out) as Report;
  t.deepEqual(
    steps.map(({ step }) => step),
    [1, 2, 3, 4, 5, 6],
  );
  const figures = (step: number) => steps[step - 1]!.facts.map((fact) => fact.figures);
  t.true(figures(1).some(({ guarantees }) => guarantees === 'linearizable'));
  t.deepEqual(
    figures(2).map(({ level, guarantees }) => [level, guarantees]),
    [
      ['ONE', 'eventual'],
      ['QUORUM', 'linearizable'],
      ['ALL', 'linearizable'],
    ],
  );
  t.true(figures(3).some(({ code: refused, definite }) => refused === 'UNAVAILABLE' && definite === true));
  t.true(figures(3).some(({ guarantee, degraded }) => guarantee === 'linearizable' && degraded === false));
  t.true(figures(4).some(({ degraded, guarantee }) => degraded === true && guarantee === 'eventual'));
  t.true(figures(4).some(({ alone, other }) => alone !== undefined && alone !== other));
  t.true(figures(6).some(({ lost, kept }) => typeof lost === 'string' && lost !== kept));
  t.true(figures(6).some(({ guarantee }) => guarantee === 'linearizable'));
});

for (const { args, midway } of [
  { args: ['tour'], midway: /The network is partitioned/ },
  { args: ['tour', 'cap'], midway: /Choosing consistency/ },
]) {
  test(`Ctrl-C during ${args.join(' ')} leaves no processes or data behind`, async (t) => {
    t.timeout(MINUTES_5);
    const folder = await workFolder(t);
    // The tour gets a private temporary folder but shares port reservations with the other tests.
    await mkdir(PORT_RESERVATIONS_FOLDER, { recursive: true });
    await symlink(PORT_RESERVATIONS_FOLDER, join(folder, basename(PORT_RESERVATIONS_FOLDER)));
    const cli = new RunningCli(folder, args, undefined, { TMPDIR: folder });
    t.teardown(() => cli.child.kill('SIGKILL'));
    await cli.waitForOutput(midway, MINUTES_5);
    // Ignore the port reservations, which all clusters on the machine share.
    const files = (await readdir(folder)).map((name) => join(folder, name, 'cluster.json'));
    const cluster = (await readClusterFile(files.find(existsSync)!))!;
    const pids = cluster.topology.nodes.map((node) => runningNode(folderOf(cluster, node))!.pid);
    t.is(pids.length, 3);
    cli.child.kill('SIGINT');
    await cli.finished;
    t.true(await waitUntil(() => pids.every((pid) => processState(pid) === 'gone'), WAIT_MS));
    t.true(await waitUntil(() => !existsSync(dirname(cluster.file)), WAIT_MS));
  });
}
