import test from 'ava';
import { LISTED_BYTES_MAX } from '../../../src/core/defaults.js';
import type { Reply } from '../../../src/core/requests/request.js';
import { TestCluster } from '../test-cluster.js';

const PAGE = { kind: 'list', from: '', to: '', reverse: false, limit: 1_000, timeoutMs: 5_000 } as const;

test('concurrent key listings stay within the memory limit', (t) => {
  const cluster = new TestCluster();
  cluster.written('n1', cluster.key('n1'), 'value');
  const { node } = cluster.of('n1');
  const replies: Reply[] = [];
  let modest: Reply | undefined;
  const ask = (connection: string): void => {
    const done = (reply: Reply): void => {
      replies.push(reply);
      if (connection === 'modest') modest = reply;
    };
    node.execute(PAGE, done, { client: '', connection });
  };
  for (let i = 0; i < 4_096; i += 1) ask('greedy');
  const pages = node.stats().inFlightBytes / LISTED_BYTES_MAX;
  t.true(pages > 0 && pages < 256, `${pages} pages of up to 1 MiB at once`);
  ask('modest');
  cluster.timeline.advance(1_000);
  t.is(replies.length, 4_097);
  t.true(
    replies.every((reply) => (reply.kind === 'error' ? reply.error.code === 'OVERLOADED' : reply.kind === 'keys')),
  );
  t.true(replies.indexOf(modest!) < 2 * pages && modest!.kind === 'keys', 'another connection goes first');
  t.is(node.stats().inFlightBytes, 0);
});

test('reads of large values count towards the memory limit', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.written('n1', key, 'x'.repeat(1024 * 1024 - 10));
  const { node } = cluster.of('n1');
  const replies: Reply[] = [];
  const read = { kind: 'get', key, level: 'QUORUM', allowStale: false, timeoutMs: 500 } as const;
  let peakBytes = 0;
  const done = (reply: Reply): void => {
    replies.push(reply);
    peakBytes = Math.max(peakBytes, node.stats().inFlightBytes);
  };
  for (let i = 0; i < 1_000; i += 1) node.execute(read, done, { client: '', connection: 'greedy' });
  cluster.timeline.advance(1_000);
  t.true(peakBytes > 100 * 2 ** 20 && peakBytes <= 256 * 2 ** 20, `${peakBytes} bytes at once`);
  const errors = replies.flatMap((reply) => (reply.kind === 'error' ? [reply.error] : []));
  t.true(errors.every(({ code, message }) => code === 'OVERLOADED' && message.includes('bytes in flight')));
  t.true(errors.length > 600 && errors.length < 900, `${errors.length} refused`);
  t.is(replies.length, 1_000);
  t.is(node.stats().inFlightBytes, 0);
});

test('conflict ledger listings count towards the memory limit', (t) => {
  const cluster = new TestCluster();
  const { node } = cluster.of('n1');
  let [refused, listed] = [0, 0];
  for (let i = 0; i < 1_000; i += 1) {
    node.conflicts('', 1_000, (error) => (error === null ? (listed += 1) : (refused += 1)));
  }
  t.true(refused > 700);
  cluster.timeline.advance(100);
  t.is(refused + listed, 1_000);
  t.is(node.stats().inFlightBytes, 0);
});
