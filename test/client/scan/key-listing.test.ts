import test from 'ava';
import type { Client } from '../../../src/client/client.js';
import { compareKeys } from '../../../src/core/scan/key-range.js';
import type { Request, Reply } from '../../../src/core/requests/request.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { connected, fails, settled, type Connected } from '../client-fixture.js';
import { errorReply } from '../fake-cluster.js';

const FIVE = ['n1', 'n2', 'n3', 'n4', 'n5'];
const inBytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));
const KEYS = [
  ...Array.from({ length: 500 }, (_, index) => `key-${index}`),
  ...['\u{1f600}', '\ufffd', 'é', 'a', 'ab', '\u{10000}', 'a\u{1f600}', 'a\uffff'],
].sort(inBytes);

/** Five nodes that hold the keys of their ranges. */
async function loaded(): Promise<Connected & { readonly lists: Map<string, string[]> }> {
  const here = await connected({ nodes: FIVE });
  const ring = new Ring({ nodes: FIVE, replicas: 3 });
  const lists = new Map(FIVE.map((node) => [node, KEYS.filter((key) => ring.replicasOf(key).includes(node))]));
  here.cluster.script = (node, request) => page(lists.get(node)!, request);
  return { ...here, lists };
}

function page(list: readonly string[], request: Request): Reply | undefined {
  if (request.kind !== 'list') return undefined;
  const rest = list.filter((key) => inBytes(key, request.from) >= 0);
  const keys = rest.slice(0, request.limit);
  return { kind: 'keys', keys, deleted: [], through: rest.length > request.limit ? keys.at(-1)! : null };
}

async function all(client: Client, pageSize: number): Promise<string[]> {
  const keys: string[] = [];
  for await (const some of client.listKeys({ pageSize, timeoutMs: 1_000 })) keys.push(...some);
  return keys;
}

async function listed({ client, clock }: Connected, pageSize = 7): Promise<string[]> {
  const keys = all(client, pageSize);
  for (let i = 0; i < 500; i += 1) await clock.turn();
  await clock.pass(5_000);
  return keys;
}

test('keys are compared as their UTF-8 bytes are', (t) => {
  for (const a of KEYS) {
    for (const b of KEYS.slice(-20)) t.is(Math.sign(compareKeys(a, b)), Math.sign(inBytes(a, b)), `${a} ${b}`);
  }
});

for (const pageSize of [1, 7, 10_000]) {
  test(`every key is listed once, in byte order, ${pageSize} at a time`, async (t) => {
    t.deepEqual(await listed(await loaded(), pageSize), KEYS);
  });
}

test('the keys of an unreachable node are listed from the other replicas', async (t) => {
  const here = await loaded();
  here.cluster.down.add('n2');
  here.cluster.pipeTo('n2').lose('killed');
  t.deepEqual(await listed(here), KEYS);
});

test('a slow node’s keys are listed within graceMs, after which the node is reported as missing', async (t) => {
  for (const [graceMs, expected] of [
    [undefined, { keys: [], missing: ['n2'] }],
    [500, { keys: ['only'], missing: [] }],
  ] as const) {
    const here = await connected();
    here.cluster.script = (node, request) => {
      if (node !== 'n2') return page([], request);
      const { pipe, sent } = here.cluster.received.at(-1)!;
      here.clock.setTimer(300, () => pipe.answer(sent, page(['only'], request)!));
      return undefined;
    };
    const missing: string[] = [];
    const pages = here.client.listKeys({ graceMs, onMissing: (node) => missing.push(node) });
    const keys = (await settled(here, pages.next())).value ?? [];
    t.deepEqual({ keys, missing }, expected);
  }
});

test('no key is omitted if a node fails while keys are being listed', async (t) => {
  const here = await loaded();
  const { script } = here.cluster;
  let pages = 0;
  here.cluster.script = (node, request) => {
    if (node === 'n4') pages += 1;
    return node === 'n4' && pages > 5 ? errorReply('UNAVAILABLE', { retryable: false }) : script!(node, request);
  };
  t.deepEqual(await listed(here), KEYS);
  t.true(pages > 5);
});

test('listKeys completes although nodes fail and recover at different times', async (t) => {
  const here = await loaded();
  const { script } = here.cluster;
  const asked = new Map<string, number>();
  here.cluster.script = (node, request) => {
    const count = (asked.get(node) ?? 0) + 1;
    asked.set(node, count);
    const fails = count === { n1: 3, n2: 9, n4: 12, n5: 20 }[node];
    return fails ? errorReply('UNAVAILABLE', { retryable: false }) : script!(node, request);
  };
  t.deepEqual(await listed(here), KEYS);
});

test('a node that was skipped at the start is used if another one dies', async (t) => {
  const here = await loaded();
  const { script } = here.cluster;
  here.cluster.pipeTo('n2').lose('silent for a moment');
  here.cluster.script = (node, request) =>
    node === 'n5' ? errorReply('UNAVAILABLE', { retryable: false }) : script!(node, request);
  t.deepEqual(await listed(here), KEYS);
});

for (const [cause, code] of [
  ['another node dies', 'UNAVAILABLE'],
  ['the members change', 'CONDITION_FAILED'],
] as const) {
  test(`a late page from a skipped node is ignored after ${cause}`, async (t) => {
    const here = await loaded();
    const { script, received } = here.cluster;
    here.cluster.script = (node, request) => {
      const asked = received.filter((one) => one.node === node && one.request.kind === 'list');
      if (node === 'n5' && asked.length === 10) return errorReply(code, { retryable: false });
      if (node !== 'n2' || asked.length > 2) return script!(node, request);
      // Delay the reply to the first page request until the second has been answered.
      if (asked.length === 2)
        for (const one of asked.toReversed()) one.pipe.answer(one.sent, script!(node, one.request)!);
      return undefined;
    };
    t.deepEqual(await listed(here), KEYS);
  });
}

test('listKeys fails and names the nodes if a majority of any replica set is unreachable', async (t) => {
  const here = await loaded();
  for (const node of ['n2', 'n5']) {
    here.cluster.down.add(node);
    here.cluster.pipeTo(node).lose('killed');
  }
  const error = await fails(t, listed(here), 'UNAVAILABLE');
  t.deepEqual(error.missing, ['n2', 'n5']);
  t.true(error.definite);
  t.regex(error.message, /n2.*connection refused/);
  t.notRegex(error.message, /n1:7401|n3:7401/, 'nodes that can be read are not blamed');
});

test('a node counts as failed if its page of keys does not advance past its previous page', async (t) => {
  const here = await loaded();
  const { script } = here.cluster;
  here.cluster.script = (node, request) =>
    node === 'n1' ? { kind: 'keys', keys: [], deleted: [], through: 'a' } : script!(node, request);
  t.deepEqual(await listed(here), KEYS);
});

test('an empty cluster has no keys', async (t) => {
  const here = await connected();
  here.cluster.script = () => ({ kind: 'keys', keys: [], deleted: [], through: null });
  t.deepEqual(await listed(here), []);
});
