/** End-to-end tests of the output, report files and exit codes of `fulcrum chaos run`. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { parseHistory, type HistoryEvent } from '../../chaos/history.js';
import { runAllCheckers, runScenario } from '../../chaos/run/run-scenario.js';
import { chaosRun } from '../../src/bin/commands/chaos-run.js';
import { EXIT } from '../../src/bin/terminal/exit-codes.js';
import { Output } from '../../src/bin/terminal/output.js';
import { pacedByProgress, SUCCESSES_MIN } from './paced-by-progress.js';

const SCENARIO = `
title A pause
about One node stands still for a moment.
workload register counters
seconds 6

at 1s for 3s  pause n2
`;

const runPaced: typeof runScenario = (scenario, options) =>
  runScenario(scenario, { ...options, pauseMs: 20, watcher: pacedByProgress() });

async function workplace(t: ExecutionContext): Promise<{ folder: string; scenario: string }> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-chaos-run-'));
  t.teardown(() => rm(folder, { recursive: true }));
  const scenario = join(folder, 'a-pause.scenario');
  await writeFile(scenario, SCENARIO);
  return { folder, scenario };
}

/** Captures the command's output. */
class Kept extends Output {
  readonly documents: unknown[] = [];

  constructor() {
    super(true);
  }

  override result(document: unknown): void {
    this.documents.push(document);
  }

  override note(): void {
    // The tests ignore this output.
  }
}

test.serial('a chaos run without violations exits with 0 and writes a history that can be checked again', async (t) => {
  t.timeout(180_000);
  const { folder, scenario } = await workplace(t);
  const output = new Kept();
  const code = await chaosRun(
    scenario,
    { seed: 3, report: folder, policy: 'PC/EC', toxiproxy: 'embedded' },
    output,
    runPaced,
  );
  t.is(code, EXIT.done, JSON.stringify(output.documents));
  const [document] = output.documents as { folder: string; held: boolean; spans: { confirmedS: number | null }[] }[];
  t.true(document?.held);
  t.true(document?.spans.some(({ confirmedS }) => confirmedS !== null));
  const history = parseHistory(await readFile(join(document!.folder, 'history.ndjson'), 'utf8'));
  t.true(history.length > SUCCESSES_MIN);
  t.is(runAllCheckers(history, 3).verdict, 'valid');
  const verdicts = JSON.parse(await readFile(join(document!.folder, 'verdicts.json'), 'utf8')) as {
    moments: unknown[];
  };
  t.true(verdicts.moments.length > 5);
  const page = await readFile(join(document!.folder, 'report.html'), 'utf8');
  t.regex(page, /All guarantees held/);
  t.regex(page, /pause n2/);
  t.notRegex(page, /(src|href)="?https?:/, 'the page must not load external resources');
});

/** Injects a violation into the history: a stale read that claims to be linearizable. */
function staleRead(history: readonly HistoryEvent[]): HistoryEvent[] {
  const reads = history.filter(
    ({ type, kind, receipt, value }) =>
      type === 'ok' && kind === 'get' && receipt?.guarantee === 'linearizable' && typeof value === 'string',
  );
  const old = reads[0]!;
  const time = Math.max(...history.map((event) => event.time)) + 1;
  const head = { process: 'planted', key: old.key, kind: 'get' } as const;
  return [
    { type: 'invoke', time, ...head },
    { ...old, time: time + 1, ...head },
  ];
}

test.serial('a run with a violation exits with 1, and the report names the violation', async (t) => {
  t.timeout(180_000);
  const { folder, scenario } = await workplace(t);
  const output = new Kept();
  await writeFile(scenario, 'title T\nworkload register\nseconds 2\nat 1s pause n2\n');
  const options = { seed: 4, report: folder, policy: 'PC/EC', toxiproxy: 'embedded' } as const;
  const code = await chaosRun(scenario, options, output, async (...args) => {
    const run = await runPaced(...args);
    const history = [...run.history, ...staleRead(run.history)];
    return { ...run, history, result: runAllCheckers(history, 3) };
  });
  t.is(code, EXIT.notFound);
  const [document] = output.documents as { folder: string; verdicts: { checker: string; verdict: string }[] }[];
  t.is(document?.verdicts.find(({ checker }) => checker === 'linearizability')?.verdict, 'invalid');
  t.regex(await readFile(join(document!.folder, 'report.html'), 'utf8'), /A guarantee was violated/);
  t.regex(await readFile(join(document!.folder, 'counterexample.html'), 'utf8'), /planted/);
});

test('an unknown scenario is rejected before a cluster is started', async (t) => {
  await t.throwsAsync(chaosRun('no-such-scenario', {}, new Kept()), { code: 'INVALID_ARGUMENT' });
});

test.serial('a chaos run in which no fault took effect exits with code 3', async (t) => {
  t.timeout(180_000);
  const { folder, scenario } = await workplace(t);
  await writeFile(scenario, 'title T\nnodes 1\nworkload register\nseconds 1\nat 0s latency * * 5ms\nat 1s heal\n');
  const output = new Kept();
  t.is(await chaosRun(scenario, { report: folder, toxiproxy: 'embedded' }, output), EXIT.failed);
  t.like(output.documents[0], { held: false, verdict: 'undecided', reason: 'No fault took effect.' });
});
