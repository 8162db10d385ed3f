import test from 'ava';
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
  t.is(versionLine(15, [15, 15, 15]), undefined);
  t.is(versionLine(8, [15, 15, 0]), undefined);
  t.is(versionLine(14, [15, 15, 14]), 'wire version 14 is used until every node supports version 15');
  t.is(versionLine(14, [15, 15, 0]), 'wire version 14 is used until every node supports version 15');
  t.is(versionLine(8, [15, 15, 8]), 'wire version 8 is used until every node supports version 15');
});
