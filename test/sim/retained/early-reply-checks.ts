/** Directed checks of replies that precede the stored outcome (docs/protocol.md rule 20j). Each throws if it fails. */
import assert from 'node:assert/strict';
import { decodeIdempotencyRecord, idempotencyRecordKey } from '../../../src/core/idempotency/idempotency-record.js';
import { outcomeToRecord } from '../../../src/core/requests/idempotency-outcome.js';
import { makeIncrement } from '../../../src/core/register/counter.js';
import { OUTCOME_LOOKUP, type Mutation } from '../../../src/core/register/operation.js';
import type { Reply } from '../../../src/core/requests/request.js';
import { DEFERRED_OUTCOMES_MAX } from '../../../src/node/idempotency/deferred-outcomes.js';
import { InterruptedWrites, put, withoutRetention, type Write } from './interrupted-writes.js';

const DELETE: Mutation = { kind: 'delete', expect: null };

function setUp(
  mutation = put('6'),
  options: ConstructorParameters<typeof InterruptedWrites>[1] = {},
): [InterruptedWrites, Write] {
  const run = new InterruptedWrites(() => mutation, { count: 1, ...options });
  return [run, run.writes[0]!];
}

/** Whether any disk has the outcome in its idempotency record. */
function isRecorded({ cluster }: InterruptedWrites, opId: string): boolean {
  return ['n1', 'n2', 'n3'].some((node) => {
    const value = cluster.node(node).disk.synced(idempotencyRecordKey(opId))?.state?.value;
    return value != null && decodeIdempotencyRecord(value)!.outcome !== null;
  });
}

/** Crashes the coordinator as soon as it has replied. */
function acknowledge(run: InterruptedWrites, write: Write): Reply {
  const reply = run.repeat(write, 'n1');
  run.cluster.node('n1').crash();
  run.start('n1');
  return reply;
}

function assertReplays(run: InterruptedWrites, write: Write, first: Reply): void {
  const resultOf = (reply: Reply): unknown => ({ ...outcomeToRecord(reply), accepted: undefined });
  assert(outcomeToRecord(first) !== undefined);
  assert.deepEqual(resultOf(run.repeat(write)), resultOf(first));
}

export const EARLY_REPLY_CHECKS: { readonly [title: string]: () => void } = {
  'an early reply is repeated after a crash'() {
    for (const mutation of [put('6'), put('6', 'absent'), makeIncrement(2), DELETE]) {
      const [run, write] = setUp(mutation);
      const first = acknowledge(run, write);
      assert(!isRecorded(run, write.key));
      run.flood('n1');
      assertReplays(run, write, first);
    }
  },

  'an early reply is repeated after its tombstone is purged'() {
    const [run, write] = setUp(DELETE, { graceMs: 1_000 });
    const first = acknowledge(run, write);
    run.run(2_000);
    run.cluster.node('n1').collect(write.key, () => undefined);
    run.run(200);
    assert.equal(run.cluster.node('n2').disk.synced(write.key)?.state ?? null, null);
    assertReplays(run, write, first);
  },

  'a deferred outcome is stored with the next write, or soon without one'() {
    const [run, write] = setUp();
    run.repeat(write, 'n1');
    run.call('n1', run.request('n1', write.key, put('7'), 'next'));
    assert.deepEqual([isRecorded(run, write.key), isRecorded(run, 'next')], [true, false]);
    run.run(100);
    assert(isRecorded(run, 'next'));
  },

  'a stopping node stores its deferred outcomes at once'() {
    const [run, write] = setUp();
    run.repeat(write, 'n1');
    void run.cluster.node('n1').stop();
    run.run(10);
    assert(isRecorded(run, write.key));
  },

  'a reply waits for the record under a policy with LWW writes'() {
    const [run, write] = setUp(put('6'), { policy: 'PA/EL' });
    const first = acknowledge(run, write);
    run.flood('n1', 'lww');
    assertReplays(run, write, first);
  },

  'a reply waits for the record after an LWW write to the key'() {
    const [run, write] = setUp();
    run.flood('n1', 'lww');
    run.run(100);
    const first = acknowledge(run, write);
    run.flood('n1', 'lww');
    assertReplays(run, write, first);
  },

  'a look-up that prevents a write waits for the record'() {
    const run = new InterruptedWrites(() => put('6'));
    run.interrupt();
    for (const write of run.writes) {
      run.repeat({ ...write, mutation: OUTCOME_LOOKUP }, 'n1');
      assert(isRecorded(run, write.key));
    }
  },

  'a replica that missed the retained outcomes gets them before it votes for an early reply'() {
    const [run, write] = setUp();
    const { network } = run.cluster;
    const retained = (): number | undefined =>
      run.cluster.node('n3').disk.synced(write.key)!.state!.retained?.entries().length;
    network.options.rewrite = (_from, to, frame) => (to === 'n3' ? withoutRetention(frame) : frame);
    run.call('n1', run.request('n1', write.key, makeIncrement(1)));
    run.run(100);
    assert.equal(retained(), undefined);
    network.options.rewrite = undefined;
    run.cluster.node('n2').pause();
    assert.equal(run.repeat(write, 'n1').kind, 'mutated');
    assert.equal(retained(), 1);
  },

  'a burst defers a bounded number of outcomes'() {
    const [run, { key }] = setUp();
    const opIds = Array.from({ length: DEFERRED_OUTCOMES_MAX + 20 }, (_, i) => `op${i}`);
    const wasEarly: boolean[] = [];
    // A node that has found its replicas distant admits the whole burst at once.
    run.cluster.network.options.distanceMs = () => 100;
    run.run(10_000);
    run.cluster.network.options.distanceMs = () => 0;
    for (const opId of opIds)
      run.cluster
        .node('n1')
        .execute(run.request('n1', key, put('6'), opId), () => wasEarly.push(!isRecorded(run, opId)));
    run.run(1_000, () => wasEarly.length === opIds.length);
    assert.equal(wasEarly.filter(Boolean).length, DEFERRED_OUTCOMES_MAX);
    run.run(100);
    run.call('n1', run.request('n1', key, put('7'), 'next'));
    assert(!isRecorded(run, 'next'));
  },
};
