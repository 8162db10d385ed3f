import test from 'ava';
import { WIRE_VERSION_MIN } from '../../../src/core/wire-version.js';
import { memberTable } from '../../../src/bin/commands/members/members.js';
import { Output } from '../../../src/bin/terminal/output.js';
import type { Member } from '../../../src/index.js';

/** Returns the table's line on wire versions. A node with version 0 is down. */
function versionLine(wireVersion: number, ofNodes: readonly number[]): string | undefined {
  const common = { address: 'db:7401', http: 'db:7501', reason: '', learnt: 1, share: 1, release: '' };
  const nodes = ofNodes.map((own, index): Member => ({
    ...common,
    id: `n${index}`,
    state: own === 0 ? 'down' : 'voting',
    wireVersion: own,
  }));
  const lines = memberTable({ nodes, replicas: 3, wanted: null, left: 0, wireVersion }, new Output(false));
  return lines.find((line) => line.startsWith('wire version'));
}

test('the wire version is shown only if a member is known to hold it back', (t) => {
  const [MIN, NEXT, LAST] = [WIRE_VERSION_MIN, WIRE_VERSION_MIN + 1, WIRE_VERSION_MIN + 2];
  t.is(versionLine(NEXT, [NEXT, NEXT, NEXT]), undefined);
  t.is(versionLine(MIN, [NEXT, NEXT, 0]), undefined);
  t.is(versionLine(MIN, [NEXT, NEXT, MIN]), `wire version ${MIN} is used until every node supports version ${NEXT}`);
  t.is(versionLine(NEXT, [LAST, LAST, 0]), `wire version ${NEXT} is used until every node supports version ${LAST}`);
});
