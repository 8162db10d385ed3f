import test from 'ava';
import { checkAcceptLossSupported, type Member, type Members } from '../../src/client/admin/members.js';

const DOWN = 0;

/** `common` is the cluster's common wire version. `spoken` lists the wire versions of n1, n2 and so on. */
function members(common: number, ...spoken: readonly number[]): Members {
  const nodes = spoken.map(
    (wireVersion, index) =>
      ({ id: `n${index + 1}`, wireVersion, state: wireVersion === DOWN ? 'down' : 'voting' }) as Member,
  );
  return { replicas: 3, nodes, wanted: null, left: 0, wireVersion: common };
}

test('accepting a data loss is allowed if only the lost nodes have an unknown protocol version', (t) => {
  t.notThrows(() => checkAcceptLossSupported(members(8, 9, DOWN, DOWN), ['n2', 'n3']));
});

test('accepting a data loss is refused while any node runs an older release', (t) => {
  t.throws(() => checkAcceptLossSupported(members(8, 8, DOWN, DOWN), ['n2', 'n3']), { message: /Upgrade n1 to this/ });
  t.throws(() => checkAcceptLossSupported(members(8, 9, 8, DOWN), ['n2', 'n3']), { message: /Upgrade n2 to this/ });
});

test('accepting a data loss is refused if a remaining node is down and its protocol version is unknown', (t) => {
  t.throws(() => checkAcceptLossSupported(members(8, 9, DOWN, DOWN), ['n2']), { message: /n3 does not answer/ });
  t.notThrows(() => checkAcceptLossSupported(members(9, 9, DOWN, DOWN), ['n2']));
});
