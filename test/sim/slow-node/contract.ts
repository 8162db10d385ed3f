/** What must hold while one node is slow (docs/operations/slow-nodes.md). */
import test from 'ava';
import { CAUSES, drawCase, quantileMs, runCase, titleOf, type SlowCase } from './slow-case.js';

const P99_MIN_MS = 20;
const P99_FACTOR = 3;
/** A contended key also waits for the handover of rule 32e, and then for its own backlog. */
const FREEZE_MAX_MS = { usual: 300, contended: 400 };
/** A CPU that adds less than this to a call may go undetected, or be set aside only for part of the time. */
const MILD_CPU_P99_MS = 100;

export function testSlowNode(seed: number, overrides: Partial<SlowCase> = {}): void {
  const slowCase = { ...drawCase(seed), ...overrides };
  const { fault } = slowCase;
  test(titleOf(slowCase), async (t) => {
    const { samples, failures, verdict, victim, named, namedWhileHealthy, changes } = await runCase(slowCase);
    t.deepEqual(failures, []);
    t.is(verdict, 'valid');
    t.deepEqual(namedWhileHealthy, []);
    const judged = samples.filter(({ kind }) => kind !== 'pinned call');
    const p99Of = (phase: string): number =>
      quantileMs(
        judged.filter((sample) => sample.phase === phase),
        0.99,
      );
    const targetMs = Math.max(P99_MIN_MS, P99_FACTOR * p99Of('healthy'));
    const boundMs = fault === 'a slow CPU' ? Math.max(targetMs, MILD_CPU_P99_MS) : targetMs;
    if (fault === 'a wrong verdict that keeps changing') return void t.true(changes >= 3, `${changes} changes`);
    t.true(p99Of('lasting') <= boundMs, `the p99 is ${p99Of('lasting')} ms, and was ${p99Of('healthy')} ms`);
    for (const slow of named) {
      t.true(CAUSES[fault].includes(slow?.cause), `the cause is ${slow?.cause}`);
      t.is(slow?.node ?? victim, victim);
    }
    if (fault === 'a freeze')
      t.deepEqual(
        judged.filter(({ kind, ms }) => ms > FREEZE_MAX_MS[kind === 'hot call' ? 'contended' : 'usual']),
        [],
      );
    else if (fault !== 'a slow CPU') t.true(changes <= 1, `the verdict changed ${changes} times`);
  });
}
