import test from 'ava';
import { decodeLinkRequest, encodeRequestFrame } from '../../../src/adapters/wire/link-frames.js';
import { OP_WINDOW_SIZE } from '../../../src/core/defaults.js';
import { text } from '../../core/register/operations.js';
import { fc } from '../../property-testing.js';
import { isAccept } from '../fake-network.js';
import { TestCluster } from '../test-cluster.js';

/** Writes through n2, which becomes the owner. n1 does not promise, and gets the state unless `missedBy` names it. */
function writeElsewhere(cluster: TestCluster, key: string, value: string, missedBy?: string): void {
  cluster.network.passes = ({ to, frame }) =>
    frame.kind === 'prepare' ? to !== 'n1' : !(to === missedBy && isAccept(frame));
  cluster.written('n2', key, value);
  cluster.network.passes = () => true;
}

function storedValues(cluster: TestCluster, key: string): unknown[] {
  cluster.timeline.settle();
  return [...cluster.members.values()].map(({ store }) => text(store.records.get(key)!.state!.value));
}

for (const level of ['QUORUM', 'ALL'] as const)
  for (const kind of ['new', 'idle', 'partly replicated'])
    test(`the primary writes a key that is ${kind} at ${level} in one round, and then owns it`, (t) => {
      const cluster = new TestCluster({ forwardsWrites: false });
      const key = cluster.key('n1');
      if (kind !== 'new') writeElsewhere(cluster, key, 'old', kind === 'idle' ? undefined : 'n3');
      cluster.network.log.length = 0;
      t.is(cluster.written('n1', key, 'first', level).receipt.rounds, 1);
      t.deepEqual(storedValues(cluster, key), ['first', 'first', 'first']);
      cluster.written('n1', key, 'second');
      t.deepEqual(cluster.requestKinds(), ['claim', 'ownerWrite']);
    });

test('claims that arrive together share a frame, which carries their base ballots', (t) => {
  const cluster = new TestCluster({ forwardsWrites: false });
  const keys = [cluster.key('n1'), cluster.key('n1')];
  writeElsewhere(cluster, keys[1]!, 'old');
  cluster.value(cluster.get('n1', keys[0]!));
  const bases = [undefined, cluster.of('n1').store.records.get(keys[1]!)!.accepted];
  for (const answer of keys.map((key) => cluster.put('n1', key, key))) cluster.mutated(answer);
  const frame = cluster.network.traffic.map((sent) => sent.frame).find((sent) => sent.kind === 'claim')!;
  const messages = keys.map((key, index) => ({ key, base: bases[index] }));
  t.like(decodeLinkRequest(encodeRequestFrame(frame, 1)), { frame: { kind: 'claim', messages } });
});

for (const lost of ['claim', 'agreed'])
  test(`a claim succeeds on the slow path if "${lost}" frames are lost`, (t) => {
    const cluster = new TestCluster();
    const key = cluster.key('n1');
    cluster.network.passes = ({ frame }) => frame.kind !== lost;
    cluster.mutated(cluster.put('n1', key, 'value', { expect: 'absent' }));
    t.deepEqual(storedValues(cluster, key), ['value', 'value', 'value']);
  });

test('a claim that times out before its promise is synced fails definitely, and is never applied', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.of('n1').store.holdWrites = true;
  t.like(cluster.error(cluster.put('n1', key, 'v', { timeoutMs: 30 })), { code: 'TIMEOUT', definite: true });
  cluster.of('n1').store.release();
  cluster.timeline.advance(1_000);
  t.is(cluster.value(cluster.get('n2', key, { level: 'ALL' })).value, null);
});

test('writes of new keys do not wait for a primary whose disk is stuck', (t) => {
  const cluster = new TestCluster();
  cluster.of('n1').store.holdWrites = true;
  t.is(cluster.reply(cluster.put('n1', cluster.key('n1'), 'first'), 100).kind, 'mutated');
  t.is(cluster.reply(cluster.put('n1', cluster.key('n1'), 'second'), 0).kind, 'mutated');
});

test('a node whose clock has just jumped ahead claims with the time of the majority', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.of('n1').clock.skewMs = 60_000;
  t.true(cluster.written('n1', key, 'v').accepted.time < cluster.opTime() + 500_000);
});

test('a busy key is prepared, so that its new owner gets its history', (t) => {
  const cluster = new TestCluster({ forwardsWrites: false });
  const key = cluster.key('n1');
  for (let count = 0; count <= OP_WINDOW_SIZE; count += 1) writeElsewhere(cluster, key, 'old');
  t.is(cluster.written('n1', key, 'new').receipt.rounds, 2);
});

const step = fc.record({
  kind: fc.constantFrom('put', 'create', 'delete', 'elsewhere', 'missed by n1', 'missed by n3'),
  key: fc.nat(1),
  level: fc.constantFrom('QUORUM', 'ALL'),
  ttlMs: fc.constantFrom(0, 0, 1),
});

test('claims give the results of the slow path, whichever replica has missed a write', async (t) => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 12, size: 'max' }), (steps) => {
      const [claimed, prepared] = [true, false].map((makesClaims) => {
        const cluster = new TestCluster({ forwardsWrites: false, makesClaims, cacheBytesMax: 2 ** 16 });
        const keys = [cluster.key('n1'), cluster.key('n1')];
        const results = steps.map(({ kind, key: at, level, ttlMs }, index) => {
          const [key, value] = [keys[at]!, `${index}`];
          cluster.timeline.advance(2);
          if (kind === 'elsewhere' || kind.startsWith('missed'))
            return writeElsewhere(cluster, key, value, kind.slice(-2));
          const expect = kind === 'create' ? 'absent' : null;
          const answer =
            kind === 'delete'
              ? cluster.delete('n1', key, { level })
              : cluster.put('n1', key, value, { level, expect, ttlMs });
          const reply = cluster.reply(answer);
          return reply.kind === 'mutated' && { existed: reply.existed };
        });
        cluster.timeline.advance(2);
        return [results, keys.map((key) => text(cluster.value(cluster.get('n3', key)).value))];
      });
      t.deepEqual(claimed, prepared);
    }),
    { numRuns: 25 },
  );
});
