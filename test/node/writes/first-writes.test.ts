import test from 'ava';
import { decodeLinkRequest, encodeRequestFrame } from '../../../src/adapters/wire/link-frames.js';
import { text } from '../../core/register/operations.js';
import { TestCluster } from '../test-cluster.js';

function burst(cluster: TestCluster): { keys: string[]; rounds: number[] } {
  cluster.timeline.advance(500);
  const keys = Array.from({ length: 20 }, () => cluster.key('n1'));
  const answers = keys.map((key) => cluster.put('n1', key, key, { expect: 'absent' }));
  return { keys, rounds: [...new Set(answers.map((answer) => cluster.mutated(answer).receipt.rounds))] };
}

test('a busy primary creates keys on every replica in one round, and then owns them', (t) => {
  const cluster = new TestCluster();
  const { keys, rounds } = burst(cluster);
  t.deepEqual(rounds, [1]);
  for (const key of keys) {
    for (const { store } of cluster.members.values()) t.is(text(store.records.get(key)!.state!.value), key);
    t.is(cluster.written('n1', key, 'next').receipt.rounds, 1);
  }
  const frame = cluster.network.traffic.map((sent) => sent.frame).find((sent) => sent.kind === 'create')!;
  const messages = frame.messages.map(({ key, ballot }) => ({ key, ballot }));
  t.like(decodeLinkRequest(encodeRequestFrame(frame, 1)), { frame: { kind: 'create', messages } });
});

for (const lost of ['create', 'agreed'])
  test(`first writes succeed on the slow path if "${lost}" frames are lost`, (t) => {
    const cluster = new TestCluster();
    cluster.network.passes = ({ frame }) => frame.kind !== lost;
    const { keys } = burst(cluster);
    cluster.network.passes = () => true;
    for (const key of keys) t.is(text(cluster.value(cluster.get('n2', key)).value), key);
  });
