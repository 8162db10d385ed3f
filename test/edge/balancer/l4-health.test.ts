import test from 'ava';
import { healthAfter, UNCHECKED, type L4CheckResult, type L4Health } from '../../../src/edge/balancer/l4-health.js';
import { fc } from '../../property-testing.js';

const ok: L4CheckResult = { kind: 'ok' };
const failed: L4CheckResult = { kind: 'failed', reason: 'silence' };
const refused: L4CheckResult = { kind: 'refused', reason: 'port closed' };
const after = (...findings: readonly L4CheckResult[]): L4Health =>
  findings.reduce((health, finding) => healthAfter(health, finding), UNCHECKED);

test('the first health check immediately marks a node up or down', (t) => {
  t.deepEqual(after(ok), { kind: 'up', failures: 0 });
  t.deepEqual(after(failed), { kind: 'down', successes: 0, reason: 'silence' });
});

test('two consecutive failures mark a node down, but one does not', (t) => {
  t.is(after(ok, failed).kind, 'up');
  t.is(after(ok, failed, ok, failed).kind, 'up');
  t.deepEqual(after(ok, failed, failed), { kind: 'down', successes: 0, reason: 'silence' });
});

test('a refused connection marks a node down immediately', (t) => {
  t.deepEqual(after(ok, refused), { kind: 'down', successes: 0, reason: 'port closed' });
});

test('one success marks a node up and resets its failure count', (t) => {
  t.deepEqual(after(ok, failed, failed, ok), { kind: 'up', failures: 0 });
});

test('a node is up if and only if its last passed health check was followed by no refused connection and at most one failed check', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(ok, failed, refused)), (findings) => {
      const kinds = findings.map(({ kind }) => kind[0]).join('');
      const sinceLastOk = /o(f?)$|^$/.exec(kinds);
      const expected = kinds === '' ? 'unchecked' : sinceLastOk === null ? 'down' : 'up';
      return after(...findings).kind === expected;
    }),
  );
  t.pass();
});
