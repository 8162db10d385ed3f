import test from 'ava';
import { mergedSlowNode, slowNodeLines } from '../../../src/core/live/slow-node-report.js';
import { SLOW_CAUSES, type SlowCause, type SlowNode } from '../../../src/core/peers/slow-node.js';

const slow = (node: string, cause: SlowCause): SlowNode => ({ node, cause });
/** Merges the reports of n1, n2, and so on. */
const merged = (...reports: (SlowNode | undefined)[]): SlowNode | undefined =>
  mergedSlowNode(reports.map((report, index) => [`n${index + 1}`, report]));

test("the cause comes from another node, and the slow node's own report is the fallback", (t) => {
  t.deepEqual(merged(slow('n1', 'network'), undefined, slow('n1', 'cpu')), slow('n1', 'cpu'));
  t.deepEqual(merged(slow('n1', 'disk'), undefined), slow('n1', 'disk'));
  t.is(merged(undefined, undefined), undefined);
});

test('the node that most reports name wins over an old report', (t) => {
  t.deepEqual(merged(slow('n2', 'disk'), slow('n1', 'cpu'), slow('n1', 'cpu')), slow('n1', 'cpu'));
});

test('every cause has its own advice, and an unknown cause is still named', (t) => {
  const advice = SLOW_CAUSES.map((cause) => /Check .+/.exec(slowNodeLines(slow('n1', cause))[0]!)![0]);
  t.is(new Set(advice).size, SLOW_CAUSES.length);
  t.regex(slowNodeLines(slow('n1', 'memory' as SlowCause))[0]!, /^n1 is slow \(memory\)/);
  t.deepEqual(slowNodeLines(undefined), []);
});
