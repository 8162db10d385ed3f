import test from 'ava';
import { checkLossUnderstood, type Member, type Members } from '../../src/client/members.js';

const DOWN = 0;

/** `common`: what the nodes know all of them to speak. `spoken`: by n1, n2 and so on. */
function members(common: number, ...spoken: readonly number[]): Members {
  const nodes = spoken.map(
    (wireVersion, index) =>
      ({ id: `n${index + 1}`, wireVersion, state: wireVersion === DOWN ? 'down' : 'voting' }) as Member,
  );
  return { replicas: 3, nodes, wanted: null, left: 0, wireVersion: common };
}

test('lost nodes that nobody has heard do not keep their loss from being accepted', (t) => {
  t.notThrows(() => checkLossUnderstood(members(8, 9, DOWN, DOWN), ['n2', 'n3']));
});

test('a node of the release before that runs does, lost or not', (t) => {
  t.throws(() => checkLossUnderstood(members(8, 8, DOWN, DOWN), ['n2', 'n3']), { message: /Upgrade n1 to this/ });
  t.throws(() => checkLossUnderstood(members(8, 9, 8, DOWN), ['n2', 'n3']), { message: /Upgrade n2 to this/ });
});

test('so does a silent node that is to stay, unless the others know its version', (t) => {
  t.throws(() => checkLossUnderstood(members(8, 9, DOWN, DOWN), ['n2']), { message: /n3 does not answer/ });
  t.notThrows(() => checkLossUnderstood(members(9, 9, DOWN, DOWN), ['n2']));
});
