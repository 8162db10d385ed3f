import test from 'ava';
import { parsePartition } from '../../../chaos/faults/partition-expression.js';
import { LinkEndpoints } from '../../../chaos/link-endpoints.js';
import { FulcrumError } from '../../../src/core/errors.js';

const three = new LinkEndpoints(['n1', 'n2', 'n3'].map((id) => ({ id })));
const five = new LinkEndpoints(['n1', 'n2', 'n3', 'n4', 'n5'].map((id) => ({ id })));

function cuts(expression: string, parties = three): string {
  return parsePartition(expression, parties)
    .map(({ from, to }) => `${from}>${to}`)
    .sort()
    .join(' ');
}

for (const [expression, expected] of [
  ['n1 | n2 n3', 'n1>n2 n1>n3 n2>n1 n3>n1'],
  ['  n1|n2   n3 ', 'n1>n2 n1>n3 n2>n1 n3>n1'],
  ['n1 | n2', 'n1>n2 n2>n1'],
  ['n1 | n2 | n3', 'n1>n2 n1>n3 n2>n1 n2>n3 n3>n1 n3>n2'],
  ['n1 > n2', 'n1>n2'],
  ['n1 n2 > n3', 'n1>n3 n2>n3'],
  ['n1 > n2, n2 > n3', 'n1>n2 n2>n3'],
  ['n1 > n2, n1 | n2', 'n1>n2 n2>n1'],
  ['isolate n2', 'n1>n2 n2>n1 n2>n3 n3>n2'],
  ['isolate n1 n2', 'n1>n2 n1>n3 n2>n1 n2>n3 n3>n1 n3>n2'],
  ['bridge n3', 'n1>n2 n2>n1'],
  ['clients > n1', 'clients>n1'],
  ['clients n1 | n2 n3', 'clients>n2 clients>n3 n1>n2 n1>n3 n2>clients n2>n1 n3>clients n3>n1'],
] as const) {
  test(`the partition expression "${expression}" cuts the links ${expected}`, (t) => {
    t.is(cuts(expression), expected);
  });
}

test('a bridge partition of five nodes separates two pairs that can both reach the bridge node', (t) => {
  t.is(cuts('bridge n3', five), 'n1>n4 n1>n5 n2>n4 n2>n5 n4>n1 n4>n2 n5>n1 n5>n2');
});

test('in a ring partition, every node reaches only its two neighbours', (t) => {
  t.is(cuts('ring', five), 'n1>n3 n1>n4 n2>n4 n2>n5 n3>n1 n3>n5 n4>n1 n4>n2 n5>n2 n5>n3');
});

test('a node named "ring" is parsed as a node, not as a keyword', (t) => {
  t.is(cuts('ring | n1', new LinkEndpoints(['ring', 'n1'].map((id) => ({ id })))), 'n1>ring ring>n1');
});

for (const [expression, expected] of [
  ['', /empty part/],
  ['n1 | n2,', /empty part/],
  ['n1', /one side only/],
  ['n1 |', /one side is empty/],
  ['| n1', /one side is empty/],
  ['n1 > n2 > n3', /more than one >/],
  ['n1 > n2 | n3', /mixes \| and >/],
  ['n1 | n9', /there is no "n9", only n1, n2, n3, clients/],
  ['n1 | n1 n2', /names n1 twice/],
  ['isolate', /which node/],
  ['isolate n9', /there is no "n9"/],
  ['isolate n1 n1', /names n1 twice/],
  ['bridge', /must name one node/],
  ['bridge n1 n2', /must name one node/],
  ['ring', /in a ring of 3 nodes all are neighbours/],
  ['ring n1', /takes no names/],
] as const) {
  test(`${JSON.stringify(expression)} is rejected with examples of valid partitions`, (t) => {
    const error = t.throws(() => cuts(expression), { instanceOf: FulcrumError });
    t.is(error.code, 'INVALID_ARGUMENT');
    t.regex(error.message, expected);
    t.regex(error.message, /Examples: "n1 \| n2 n3"/);
  });
}

test('a bridge partition needs at least three nodes', (t) => {
  t.throws(() => cuts('bridge n1', new LinkEndpoints(['n1', 'n2'].map((id) => ({ id })))), {
    message: /at least 3 nodes/,
  });
});

const zoned = new LinkEndpoints(
  ['eu', 'us', 'ap', 'eu'].map((zone, index) => ({ id: `n${index + 1}`, zone })),
  [{ name: 'app1', zone: 'eu' }, { name: 'app2' }],
);

for (const [expression, same] of [
  ['eu | us n3', 'n1 n4 | n2 n3'],
  ['eu > clients', 'n1 n4 > clients'],
  ['isolate eu', 'n1 n4 | n2 n3'],
  ['bridge us', 'n1 n4 | n3'],
] as const) {
  test(`a zone name expands to its nodes in "${expression}"`, (t) => {
    t.is(cuts(expression, zoned), cuts(same, five));
  });
}

test('a named client is cut off from the nodes on the other side only', (t) => {
  t.is(cuts('app1 n1 | app2 n2', zoned), 'app1>n2 app2>n1 n1>app2 n1>n2 n2>app1 n2>n1');
});

for (const [expression, message] of [
  ['eu | n4', /names n4 twice/],
  ['app1 | app2', /one side must have a node/],
  ['app1 n1 | clients n2', /already includes app1/],
  ['isolate app1', /write "app1 \| n1 n2 n3 n4"/],
  ['app3 | n1', /only n1, n2, n3, n4, eu, us, ap, clients, app1, app2/],
] as const) {
  test(`"${expression}" is refused in a cluster with zones and named clients`, (t) => {
    t.throws(() => cuts(expression, zoned), { code: 'INVALID_ARGUMENT', message });
  });
}
