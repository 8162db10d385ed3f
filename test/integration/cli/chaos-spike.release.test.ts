/** The figures of `fulcrum chaos spike` depend on the machine, so this test checks only what must hold at any speed. */
import test from 'ava';
import type { runSpikeExperiment } from '../../../chaos/spike/spike-experiment.js';
import { cliIn, workFolder } from './run-cli.js';

test('chaos spike accounts for every call in its timeline, and exits with the code of its verdict', async (t) => {
  const { code, out, err } = await cliIn(await workFolder(t))('chaos', 'spike', '--seconds', '2', '--json');
  const { timeline, verdict, errors } = JSON.parse(out) as Awaited<ReturnType<typeof runSpikeExperiment>>;
  const sum = (counts: readonly number[]): number => counts.reduce((total, count) => total + count, 0);
  const failed = sum(timeline.map(({ refused, unknown }) => refused + unknown));
  t.is(code, { valid: 0, invalid: 1, undecided: 3 }[verdict], err);
  t.deepEqual([...new Set(timeline.map(({ phase }) => phase))], ['before', 'spike', 'after']);
  t.is(failed, sum(Object.values(errors)));
  t.is(sum(timeline.map(({ offered, succeeded }) => offered - succeeded)), failed);
});
