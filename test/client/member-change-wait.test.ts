import test from 'ava';
import { describeWait } from '../../src/client/admin/member-change-wait.js';
import { withInitialPlacement } from '../../src/core/members/placement-steps.js';

const ZONES = { n1: 'a', n2: 'b', n3: 'c', n4: 'a', n5: 'b', n6: 'c' };
const CURRENT = withInitialPlacement({ nodes: Object.keys(ZONES), replicas: 3, zones: ZONES });

function whileRemoving(
  node: string,
  down: readonly string[],
  { starting, lost = [] }: { starting?: string; lost?: string[] } = {},
): string {
  const nodes = CURRENT.nodes.map((id) =>
    id === starting
      ? ({ id, state: 'starting', reason: 'the node is catching up' } as const)
      : ({ id, state: down.includes(id) ? 'down' : 'voting', reason: '' } as const),
  );
  return describeWait(nodes, { ...CURRENT, lost }, { nodes: CURRENT.nodes.filter((id) => id !== node), replicas: 3 });
}

test('a stalled membership change names the nodes that it waits for, and the remedy', (t) => {
  t.regex(whileRemoving('n1', ['n6']), /Waiting for n6 \(down\).*fulcrum remove/);
  t.regex(whileRemoving('n3', ['n3', 'n6']), /up to 20 s for n3, n6/);
  t.regex(whileRemoving('n3', ['n2', 'n3', 'n6']), /majority.*n2, n3, n6.*--accept-loss/);
  t.is(whileRemoving('n3', [], { starting: 'n2' }), 'Waiting for n2: the node is catching up.');
  t.regex(whileRemoving('n3', ['n3']), /to copy and compare/);
});

test('a removal reports no wait for nodes that have already lost their votes', (t) => {
  const lost = ['n3', 'n6'];
  t.regex(whileRemoving('n3', lost, { lost }), /to copy and compare/);
});
