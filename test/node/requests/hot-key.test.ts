/** Many callers read and write one key of a healthy cluster, in virtual time. */
import test from 'ava';
import { formatVersion } from '../../../src/core/register/version.js';
import type { Reply } from '../../../src/core/request.js';
import { TestCluster } from '../test-cluster.js';

for (const [nearMs, farMs] of [
  [1, 1],
  [1, 4],
  [3, 10],
] as const) {
  test(`no write fails while other nodes read the key, with links of ${nearMs} and ${farMs} ms`, (t) => {
    const cluster = new TestCluster();
    const key = cluster.key('n1');
    cluster.written('n1', key, 'first', 'ALL');
    cluster.network.delayMs = ({ from, to }) => ([from, to].includes('n1') ? farMs : nearMs);
    const writes = [];
    const reads = [];
    for (let ms = 0; ms < 100; ms += 1) {
      for (let count = 0; count < 20; count += 1) writes.push(cluster.put('n1', key, `${ms}.${count}`));
      if (ms % 5 === 0) reads.push(cluster.get(ms % 2 === 0 ? 'n2' : 'n3', key));
      cluster.timeline.advance(1);
    }
    const replies: Reply[] = [...writes, ...reads].map((answer) => cluster.reply(answer));
    t.deepEqual([...new Set(replies.flatMap((reply) => (reply.kind === 'error' ? reply.error.message : [])))], []);
    t.is(new Set(writes.map((write) => formatVersion(cluster.mutated(write).version))).size, writes.length);
    t.true(
      ['n2', 'n3'].some((id) => cluster.of(id).node.stats().slowRounds > 0),
      'reads competed with the owner',
    );
  });
}
