import test from 'ava';
import { answerFrame, type PeerService } from '../../../src/node/peers/peer-service.js';
import type { RequestFrame } from '../../../src/ports/peers.js';
import { TestCluster } from '../test-cluster.js';

test('a range read is checked against the epoch in which its frame arrived, even if the frame has a new policy', (t) => {
  let policy = 1;
  const readAt: number[] = [];
  const service = {
    epochs: () => ({ policy, config: 1 }),
    members: { votes: true },
    background: { otherEpoch: () => {}, answer: () => (policy = 3) },
    scans: { answer: () => readAt.push(policy) },
  } as unknown as PeerService;
  const messages = [{ kind: 'policy' }, { kind: 'range' }];
  const frame = { kind: 'repair', id: 1, epochs: { policy: 3, config: 1 }, messages } as unknown as RequestFrame;
  answerFrame(service, new TestCluster().timeline.clock(), 'n2', frame, () => {});
  t.deepEqual({ readAt, policy }, { readAt: [1], policy: 3 });
});
