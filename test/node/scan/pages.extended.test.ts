/** Tests the pages that a node coordinates, on virtual time. */
import test from 'ava';
import { LISTED_BYTES_MAX, PAGE_BYTES_MAX } from '../../../src/core/defaults.js';
import type { PageReply, ScanRequest } from '../../../src/core/requests/request.js';
import { rangeAfterKey, type KeyRange } from '../../../src/core/scan/key-range.js';
import type { RangeMessage } from '../../../src/core/scan/range-rows.js';
import { isAccept, type Sent } from '../fake-network.js';
import { fc } from '../../property-testing.js';
import { TestCluster, type Answer, type ClusterOptions } from '../test-cluster.js';

const EVERYTHING: KeyRange = { from: '', to: '', reverse: false };
const FIVE = ['n1', 'n2', 'n3', 'n4', 'n5'];

const keysOf = (count: number, prefix = 'k'): string[] =>
  Array.from({ length: count }, (_, index) => prefix + String(index).padStart(4, '0'));
const isRangeRead = ({ frame }: Sent): boolean =>
  frame.kind === 'repair' && frame.messages.some(({ kind }) => kind === 'range');

/** A cluster whose scans go through n1, which asks n2 first. */
class Scanned extends TestCluster {
  constructor(keys: readonly string[], options?: ClusterOptions) {
    super(options);
    for (const key of keys) this.written('n1', key, key, 'ALL');
    this.network.log.length = 0;
  }

  scan(request: Partial<ScanRequest> = {}): Answer {
    const usual = { kind: 'scan', level: 'QUORUM', limit: 50, returns: 'values', timeoutMs: 1_000 } as const;
    return this.ask('n1', { ...usual, ...EVERYTHING, ...request });
  }

  page(request: Partial<ScanRequest> = {}): PageReply {
    const reply = this.reply(this.scan(request));
    if (reply.kind !== 'page') throw new Error(`expected a page, not ${JSON.stringify(reply)}`);
    return reply;
  }

  pages(request: Partial<ScanRequest> = {}): PageReply[] {
    const pages = [this.page(request)];
    for (let { through } = pages[0]!; through !== null; { through } = pages.at(-1)!)
      pages.push(this.page({ ...request, ...rangeAfterKey({ ...EVERYTHING, ...request }, through) }));
    return pages;
  }

  keys(request: Partial<ScanRequest> = {}): string[] {
    return this.pages(request).flatMap(({ keys }) => keys);
  }

  /** The range reads that n2 was sent since the network's log was last emptied. */
  get reads(): RangeMessage[] {
    return this.network.log
      .flatMap(({ to, frame }) => (to === 'n2' && frame.kind === 'repair' ? frame.messages : []))
      .filter((message) => message.kind === 'range');
  }

  /** Returns how many records n2 was asked to examine during `run`. */
  examined(run: () => void): number {
    this.network.log.length = 0;
    run();
    return this.reads.reduce((sum, { limit }) => sum + limit, 0);
  }
}

for (const nodes of [FIVE.slice(0, 3), FIVE]) {
  test(`a scan of ${nodes.length} nodes with identical replicas matches single gets, without reading keys individually`, (t) => {
    const keys = [...keysOf(30), '\uffff', '😀'];
    const cluster = new Scanned(keys, { nodes });
    for (const level of ['ONE', 'QUORUM', 'ALL'] as const) {
      t.deepEqual(cluster.keys({ level, limit: 7 }), keys);
      t.deepEqual(cluster.keys({ level, limit: 7, reverse: true }), [...keys].reverse());
    }
    const { items } = cluster.page();
    t.deepEqual(cluster.requestKinds(), []);
    keys.forEach((key, at) => {
      const { value, version, receipt } = cluster.value(cluster.get('n1', key));
      t.like(items[at], { version, receipt: { guarantee: receipt.guarantee, level: 'QUORUM' } });
      t.is(Buffer.compare(items[at]!.value!, value!), 0);
    });
  });

  test(`${nodes.length} nodes return every value although one is hung, disconnected or cannot read its disk`, (t) => {
    const keys = keysOf(20);
    for (const fail of [
      (cluster: Scanned): unknown => (cluster.network.passes = ({ from, to }) => from !== 'n2' && to !== 'n2'),
      (cluster: Scanned): unknown => cluster.network.isolate('n2'),
      (cluster: Scanned): unknown =>
        (cluster.of('n2').store.range = (_, __, done) => done(new Error('EIO'), { entries: [], through: null })),
    ]) {
      const cluster = new Scanned(keys, { nodes });
      fail(cluster);
      const values = cluster.pages({ timeoutMs: 5_000 }).flatMap(({ items }) => items);
      t.deepEqual(
        values.map(({ value }) => Buffer.from(value!).toString()),
        keys,
      );
      t.like(cluster.page({ returns: 'candidates', graceMs: 20 }), { keys, missing: ['n2'] });
      t.is(cluster.reply(cluster.scan({ level: 'ALL' })).kind, 'error');
    }
  });
}

test('a peer that disconnects during a read is replaced', (t) => {
  const cluster = new Scanned(['a']);
  cluster.network.passes = (sent) => sent.to !== 'n2' || !isRangeRead(sent);
  const answer = cluster.scan();
  cluster.timeline.settle();
  t.deepEqual(answer.replies, []);
  cluster.network.isolate('n2');
  t.like(cluster.reply(answer), { keys: ['a'], through: null, missing: ['n2'] });
});

test('a scan fails rather than omit keys if no peer answers, or if the local disk fails or hangs', (t) => {
  const cluster = new Scanned(['a']);
  const { store } = cluster.of('n1');
  const range = store.range.bind(store);
  store.range = (_, __, done) => done(new Error('EIO'), { entries: [], through: null });
  t.regex(cluster.error(cluster.scan()).message, /EIO/);
  store.range = () => undefined;
  t.is(cluster.error(cluster.scan()).code, 'TIMEOUT');
  store.range = range;
  cluster.network.passes = (sent) => !isRangeRead(sent);
  t.like(cluster.error(cluster.scan()), { code: 'TIMEOUT', missing: ['n2', 'n3'] });
});

test('a late page is UNAVAILABLE only if too few of its replicas are reachable', (t) => {
  for (const level of ['QUORUM', 'ALL'] as const)
    for (const lost of [[], ['n2'], ['n3'], ['n2', 'n3']])
      for (const way of ['disconnects', 'falls silent']) {
        const cluster = new Scanned(['a']);
        cluster.network.passes = (sent) => !isRangeRead(sent) && !lost.includes(sent.to) && !lost.includes(sent.from);
        const answer = cluster.scan({ level, timeoutMs: 3_000 });
        cluster.timeline.settle();
        for (const node of way === 'disconnects' ? lost : []) cluster.network.isolate(node);
        const isShort = lost.length > (level === 'ALL' ? 0 : 1);
        t.is(cluster.error(answer).code, isShort ? 'UNAVAILABLE' : 'TIMEOUT', `${level}: ${lost.join()} ${way}`);
      }
});

test('each result kind treats deleted keys and minority values as documented', (t) => {
  const cluster = new Scanned(['deleted', 'live'], { makesClaims: false });
  cluster.mutated(cluster.delete('n1', 'deleted', { level: 'ALL' }));
  const minority = cluster.key('n3');
  cluster.network.passes = ({ frame }) => !isAccept(frame);
  cluster.error(cluster.put('n3', minority, 'v', { timeoutMs: 50 }));
  t.deepEqual(cluster.keys({ returns: 'values' }), ['live']);
  t.like(cluster.page({ returns: 'keys' }), { keys: ['live'], items: [] });
  t.deepEqual(cluster.keys({ returns: 'candidates', graceMs: 100 }), [minority, 'live']);
  t.deepEqual(cluster.keys({ returns: 'records', graceMs: 100 }), ['deleted', minority, 'live']);
});

test('a scan of keys with a grace period finds what a read of each candidate finds', async (t) => {
  const write = fc.record({
    key: fc.constantFrom(...keysOf(5)),
    action: fc.constantFrom('put', 'expire', 'delete'),
    node: fc.constantFrom('n1', 'n2', 'n3'),
    missedBy: fc.subarray(['n1', 'n2', 'n3']),
  });
  const property = fc.property(fc.array(write, { minLength: 4 }), fc.integer({ min: 1, max: 6 }), (writes, limit) => {
    const [scanned, listed] = [new Scanned([]), new Scanned([])].map((cluster) => {
      for (const { key, action, node, missedBy } of writes) {
        cluster.network.passes = ({ to, frame }) => !isAccept(frame) || !missedBy.includes(to);
        const request = { timeoutMs: 50 };
        const ttl = action === 'expire' ? { ttlMs: 1 } : {};
        cluster.reply(
          action === 'delete'
            ? cluster.delete(node, key, request)
            : cluster.put(node, key, 'v', { ...request, ...ttl }),
        );
      }
      cluster.timeline.advance(2);
      cluster.network.passes = () => true;
      return cluster;
    }) as [Scanned, Scanned];
    const candidates = listed.keys({ returns: 'candidates', graceMs: 100, limit });
    const expected = candidates.filter(
      (key) => listed.value(listed.get('n1', key, { level: 'QUORUM' })).value !== null,
    );
    t.deepEqual(scanned.keys({ returns: 'keys', graceMs: 100, limit }), expected);
    t.true(scanned.network.log.some((sent) => sent.to === 'n3' && isRangeRead(sent)));
  });
  await fc.assert(property, { numRuns: 15 });
});

test('a value is returned with its expiry time, and omitted once it has expired', (t) => {
  const cluster = new Scanned(['b']);
  cluster.mutated(cluster.put('n1', 'a', 'v', { ttlMs: 300, level: 'ALL' }));
  const { expiresAt } = cluster.value(cluster.get('n1', 'a'));
  t.truthy(expiresAt);
  t.deepEqual(
    cluster.page().items.map((item) => item.expiresAt),
    [expiresAt, undefined],
  );
  cluster.timeline.advance(301);
  t.deepEqual(cluster.keys(), ['b']);
  t.deepEqual(cluster.keys({ returns: 'keys' }), ['b']);
});

for (const nodes of [FIVE.slice(0, 3), FIVE]) {
  test(`pages of large values stay within the byte limit, unless they hold one item (${nodes.length} nodes)`, (t) => {
    const cluster = new Scanned([], { nodes });
    const sizes = [400_000, 400_000, 400_000, PAGE_BYTES_MAX, 1, PAGE_BYTES_MAX, 0, 400_000];
    const keys = keysOf(sizes.length);
    keys.forEach((key, at) => cluster.written('n1', key, 'v'.repeat(sizes[at]!), 'ALL'));
    const pages = cluster.pages().map(({ items }) => items.map(({ value }) => value!.length));
    t.deepEqual(pages.flat(), sizes);
    for (const page of pages) t.true(page.length <= 1 || page.reduce((sum, size) => sum + size) <= PAGE_BYTES_MAX);
  });
}

test('a page is read again if the policy changes while it waits for a single key', (t) => {
  const cluster = new Scanned(['a']);
  const missed = cluster.key('n2');
  cluster.network.passes = ({ to, frame }) =>
    to !== 'n1' || !['prepare', 'accept', 'claim', 'repair'].includes(frame.kind);
  cluster.written('n2', missed, 'v');
  const { node, store } = cluster.of('n1');
  store.holdReads = true;
  const answer = cluster.scan({ timeoutMs: 5_000 });
  cluster.timeline.settle();
  cluster.network.passes = () => true;
  cluster.of('n2').node.changePolicy('PA/EL', () => undefined);
  for (let step = 0; step < 200 && node.policyState.policy !== 'PA/EL'; step += 1) cluster.timeline.advance(5);
  t.deepEqual([node.policyState.policy, answer.replies], ['PA/EL', []]);
  store.holdReads = false;
  store.release();
  t.like((cluster.reply(answer) as PageReply).items[0], { receipt: { policy: 'PA/EL', guarantee: 'quorum' } });
});

test('scan pages beyond the concurrency limit are queued, and all are answered', (t) => {
  const cluster = new Scanned(['a']);
  cluster.network.passes = (sent) => sent.to !== 'n2' || !isRangeRead(sent);
  for (let round = 0; round < 2; round += 1) {
    cluster.network.log.length = 0;
    const answers = Array.from({ length: 80 }, () => cluster.scan());
    cluster.timeline.settle();
    t.is(cluster.reads.length, 32);
    for (const answer of answers) t.like(cluster.reply(answer), { keys: ['a'] });
  }
});

test('stopping a node waits for its running and queued pages', async (t) => {
  const cluster = new Scanned(['a']);
  cluster.network.passes = (sent) => sent.to !== 'n2' || !isRangeRead(sent);
  const answers = Array.from({ length: 40 }, () => cluster.scan());
  let isStopped = false;
  void cluster
    .of('n1')
    .node.stop()
    .then(() => (isStopped = true));
  t.is(cluster.reply(cluster.scan()).kind, 'error');
  for (const answer of answers) t.like(cluster.reply(answer), { keys: ['a'] });
  for (let turn = 0; turn < 20; turn += 1) {
    await new Promise(setImmediate);
    cluster.timeline.advance(5);
  }
  t.true(isStopped);
});

for (const [nodes, reverse] of [
  [FIVE.slice(0, 3), false],
  [FIVE.slice(0, 3), true],
  [FIVE, false],
] as const) {
  test(`a second scan skips tombstones, but not a key created among them (${nodes.length} nodes, reverse: ${reverse})`, (t) => {
    const last = reverse ? 'a' : 'z';
    const cluster = new Scanned([last], { nodes });
    const deleted = keysOf(400);
    for (const answer of deleted.map((key) => cluster.delete('n1', key, { level: 'ALL' }))) cluster.mutated(answer);
    const first = (expected: string): number =>
      cluster.examined(() => t.deepEqual(cluster.page({ limit: 1, reverse }).keys, [expected]));
    t.true(first(last) > 400);
    t.true(first(last) < 100);
    cluster.written('n2', 'k0200', 'again', 'ALL');
    t.true(first('k0200') < 100);
    cluster.mutated(cluster.delete('n2', 'k0200', { level: 'ALL' }));
    first(last);
    t.true(first(last) < 100);
    t.is(cluster.keys({ returns: 'records', graceMs: 100 }).length, deleted.length + 1);
  });
}

for (const returns of ['values', 'keys', 'candidates'] as const) {
  test(`a scan of ${returns} advances through mass expiry on slow links, and commits every tombstone`, (t) => {
    const cluster = new Scanned(['z']);
    const expired = keysOf(600);
    for (const answer of expired.map((key) => cluster.put('n1', key, 'v', { ttlMs: 20, level: 'ALL' })))
      cluster.mutated(answer);
    cluster.timeline.advance(30);
    cluster.network.delayMs = () => 4;
    const pages = cluster.pages({ returns, timeoutMs: 100 });
    t.true(pages.length > 1);
    t.deepEqual(
      pages.flatMap(({ keys }) => keys),
      ['z'],
    );
    t.deepEqual(
      expired.filter((key) => cluster.of('n1').store.records.get(key)!.state!.hasValue),
      [],
    );
  });
}

test('a scan at ONE or under an EL policy omits an expired value without a write', (t) => {
  for (const [policy, level] of [
    ['PC/EC', 'ONE'],
    ['PA/EL', 'QUORUM'],
  ] as const) {
    const cluster = new Scanned(['b'], { policy });
    cluster.mutated(cluster.put('n1', 'a', 'v', { ttlMs: 20, level: 'ALL' }));
    cluster.timeline.advance(30);
    cluster.network.log.length = 0;
    t.deepEqual(cluster.keys({ level }), ['b']);
    t.deepEqual(cluster.requestKinds(), []);
  }
});

test('a page of keys takes one range read, however large the values are', (t) => {
  const cluster = new Scanned([]);
  for (const key of keysOf(12)) cluster.written('n1', key, 'v'.repeat(300_000), 'ALL');
  cluster.network.log.length = 0;
  t.deepEqual([cluster.page({ returns: 'keys' }).keys, cluster.reads.length], [keysOf(12), 1]);
});

for (const reverse of [false, true])
  test(`a digest suffices if the peer ends its page earlier, ${reverse ? 'descending' : 'ascending'}`, (t) => {
    const cluster = new Scanned([]);
    // Four keys with their values fill a page exactly, and a header overstates the value.
    for (const key of keysOf(12)) cluster.written('n1', key, 'v'.repeat(LISTED_BYTES_MAX / 4 - key.length), 'ALL');
    cluster.network.log.length = 0;
    t.deepEqual(cluster.keys({ reverse }), reverse ? keysOf(12).reverse() : keysOf(12));
    t.true(cluster.reads.every(({ digestOnly }) => digestOnly));
  });
