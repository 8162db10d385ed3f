import test from 'ava';
import { text } from '../../core/register/operations.js';
import { TestCluster } from '../test-cluster.js';

const KEYS = 60;
const HOUR_MS = 3_600_000;

/** Writes and reads keys through every node while n3's clock is an hour ahead, then corrects the clock. */
function afterTheJump(cluster: TestCluster): readonly string[] {
  const keys = Array.from({ length: KEYS }, () => cluster.key());
  for (const key of keys) cluster.written('n1', key, 'before');
  cluster.of('n3').clock.skewMs = HOUR_MS;
  for (const key of keys) {
    cluster.reply(cluster.put('n3', key, 'fast'));
    cluster.reply(cluster.get('n2', key));
  }
  cluster.timeline.advance(3_000);
  cluster.of('n3').clock.skewMs = 0;
  cluster.timeline.advance(1_000);
  return keys;
}

test('keys written while a clock was an hour ahead stay available when another node dies (D26)', (t) => {
  const cluster = new TestCluster({ forwardsWrites: false, trustsOwnClock: true });
  const keys = afterTheJump(cluster);
  cluster.network.isolate('n2');
  for (const [index, key] of keys.entries()) {
    const [writer, reader] = index % 2 === 0 ? ['n1', 'n3'] : ['n3', 'n1'];
    t.is(cluster.reply(cluster.put(writer, key, `after ${index}`)).kind, 'mutated', key);
    const read = cluster.value(cluster.get(reader, key));
    t.is(text(read.value), `after ${index}`);
    t.is(read.receipt.guarantee, 'linearizable');
  }
});

test('the error names the node whose clock is ahead, even with the third node down', (t) => {
  const cluster = new TestCluster({ forwardsWrites: false, trustsOwnClock: true });
  const key = cluster.key('n1');
  cluster.of('n3').clock.skewMs = HOUR_MS;
  cluster.network.isolate('n2');
  const error = cluster.error(cluster.put('n3', key, 'fast'));
  t.like(error, { code: 'CLOCK_SKEW', definite: true });
  t.regex(error.message, /the clock of n3 is 3600\.0 s ahead of the clock of n1/);
});

test('a last-writer-wins write that misses its level because of a slow clock names that node', (t) => {
  const cluster = new TestCluster({ policy: 'PC/EL', trustsOwnClock: true });
  const key = cluster.key('n1');
  cluster.network.isolate('n2');
  cluster.of('n3').clock.skewMs = -HOUR_MS;
  const error = cluster.error(cluster.put('n1', key, 'v', { level: 'QUORUM' }));
  t.is(error.code, 'LEVEL_NOT_MET');
  t.regex(error.message, /3600\.0 s ahead of the clock of n3/);
});

for (const skewMs of [HOUR_MS, -HOUR_MS])
  test(`a node whose clock is ${skewMs} ms off serves writes with the majority's time, with the third node down`, (t) => {
    const cluster = new TestCluster({ forwardsWrites: false });
    cluster.timeline.advance(1_000);
    cluster.network.isolate('n2');
    cluster.of('n3').clock.skewMs = skewMs;
    for (const coordinator of ['n1', 'n3']) {
      const reply = cluster.reply(cluster.put(coordinator, cluster.key('n1'), 'v'));
      const aheadMicros =
        reply.kind === 'mutated' ? reply.accepted.time - cluster.of('n1').clock.physicalMicros() : NaN;
      t.true(Math.abs(aheadMicros) < 500_000, JSON.stringify(reply));
    }
  });
