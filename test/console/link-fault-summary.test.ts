import test from 'ava';
import { LinkFaultSummary } from '../../src/console/link-fault-summary.js';
import type { LinkFault } from '../../src/console/ports.js';

const NODES = ['n1', 'n2', 'n3', 'n4'];

/** Parses faults written as `n1 > n2 cut` (one direction) or `n1 | n2 cut` (both). */
function faultSummary(...faults: readonly string[]): LinkFaultSummary {
  const parsed = faults.flatMap((fault): LinkFault[] => {
    const [, a = '', way, b = '', text = ''] = /^(\S+) ([>|]) (\S+) (.*)$/.exec(fault)!;
    const one = { isCut: text === 'cut', slowMs: Number(/^\+(\d+) ms/.exec(text)?.[1] ?? 0), text };
    return [{ from: a, to: b, ...one }, ...(way === '|' ? [{ from: b, to: a, ...one }] : [])];
  });
  return new LinkFaultSummary(NODES, parsed);
}

test('a cluster without link faults is shown as one connected group with no fault labels', (t) => {
  const picture = faultSummary();
  t.deepEqual(picture.sides, [NODES]);
  t.deepEqual(picture.labels(), []);
  t.deepEqual(picture.apart(['n1']), []);
  t.is(picture.between('n1', 'n2'), undefined);
});

test('indirectly connected nodes are on the same side of a partition', (t) => {
  const ring = faultSummary('n1 | n3 cut', 'n2 | n4 cut');
  t.deepEqual(ring.sides, [NODES]);
  t.deepEqual(ring.labels(), ['n1—n3, n2—n4 cut']);
  const split = faultSummary('n1 | n3 cut', 'n1 | n4 cut', 'n2 | n3 cut', 'n2 | n4 cut', 'n1 | n2 +20 ms');
  t.deepEqual(split.labels(), ['n1 n2 | n3 n4', 'n1—n2 +20 ms']);
});

test('the diagram shows the nodes selected by the operator as isolated, defaulting to the smaller sides of the partition', (t) => {
  const alone = faultSummary('n2 | n1 cut', 'n2 | n3 cut', 'n2 | n4 cut');
  t.deepEqual(alone.apart([]), ['n2']);
  t.deepEqual(alone.apart(['n1', 'n3', 'n4']), ['n1', 'n3', 'n4']);
  t.deepEqual(alone.apart(['n1']), ['n2'], 'an outdated choice is ignored');
});

test('the label of a one-way fault shows its direction, and the label of a cut link omits added latency', (t) => {
  t.deepEqual(faultSummary('n1 > n2 cut').between('n2', 'n1'), { isCut: true, text: 'n1 > n2 cut' });
  t.deepEqual(faultSummary('n1 | n2 +5 ms', 'n1 | n2 cut').between('n1', 'n2'), { isCut: true, text: 'cut' });
  t.deepEqual(faultSummary('n1 > n2 cut').labels(), ['n1 > n2 cut']);
});

test('links with the same fault share one label', (t) => {
  const slow = ['n1 | n2 +200 ms', 'n1 | n3 +200 ms', 'n1 | n4 +200 ms'];
  t.deepEqual(faultSummary(...slow).labels(), ['n1 +200 ms']);
  const all = [...slow, 'n2 | n3 +200 ms', 'n2 | n4 +200 ms', 'n3 | n4 +200 ms'];
  t.deepEqual(faultSummary(...all).labels(), ['every link +200 ms']);
  t.deepEqual(faultSummary('clients | n2 cut').labels(), ['n2—clients cut']);
});

test('the delay of a node is the minimum over its links in both directions', (t) => {
  const picture = faultSummary('n1 | n2 +300 ms', 'n1 | n3 +100 ms', 'n1 | n4 +100 ms');
  t.is(picture.slowMsOf('n1'), 100);
  t.is(picture.slowMsOf('n2'), 0);
  t.is(faultSummary('n1 > n2 +9 ms', 'n1 > n3 +9 ms', 'n1 > n4 +9 ms').slowMsOf('n1'), 0);
});
