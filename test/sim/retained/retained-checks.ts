/** Directed checks of retained outcomes (docs/protocol.md rule 20). Each throws if it fails. */
import assert from 'node:assert/strict';
import { withBlindWrites } from '../cluster/blind-writes.js';
import { makeIncrement } from '../../../src/core/register/counter.js';
import { fingerprintOf, makeOperation, OUTCOME_LOOKUP, type Mutation } from '../../../src/core/register/operation.js';
import type { Version } from '../../../src/core/register/version.js';
import type { Reply } from '../../../src/core/requests/request.js';
import { EARLY_REPLY_CHECKS } from './early-reply-checks.js';
import { InterruptedWrites, put, type Write, withoutRetention } from './interrupted-writes.js';
import {
  decodeIdempotencyRecord,
  idempotencyRecordKey,
  idempotencyRecordPut,
} from '../../../src/core/idempotency/idempotency-record.js';

const addTwo = (): Mutation => makeIncrement(2);
const codeOf = (reply: Reply): string => (reply.kind === 'error' ? reply.error.code : reply.kind);

/** Repeats every write. An applied one must return its first result, and any other must end as `otherwise`. */
function assertAnswers(run: InterruptedWrites, otherwise = 'mutated'): void {
  assert.equal(new Set(run.writes.map(({ created }) => created === undefined)).size, 2);
  for (const write of run.writes) {
    const { key, created, mutation } = write;
    const before = run.versionOf(key);
    const reply = run.repeat(write);
    assert.equal(codeOf(reply), created === undefined ? otherwise : 'mutated');
    if (reply.kind !== 'mutated') continue;
    assert.deepEqual(reply.version, created ?? run.versionOf(key));
    assert.equal(reply.receipt.replayed, created !== undefined);
    if (created !== undefined) assert.deepEqual(run.versionOf(key), before);
    if (mutation.kind === 'increment') assert.equal(reply.counter, created === undefined ? 102 : 7);
  }
}

function answersAfterCrash(mutationOf: (version: Version) => Mutation, otherwise?: string): void {
  const run = new InterruptedWrites(mutationOf);
  run.interrupt();
  run.flood('n1');
  assertAnswers(run, otherwise);
}

/** Repeats the applied writes after their keys have lost the retained outcomes. */
function assertUnknownOrReplayed(run: InterruptedWrites): void {
  const applied = run.writes.filter(({ created }) => created !== undefined);
  const codes = applied.map((write) => {
    const before = run.versionOf(write.key);
    const code = codeOf(run.repeat(write));
    assert.deepEqual(run.versionOf(write.key), before);
    return code;
  });
  assert.deepEqual(new Set(codes), new Set(['mutated', 'OUTCOME_UNKNOWN']));
}

function retainedCount({ cluster, writes }: InterruptedWrites): number {
  const entriesOf = ({ key }: Write): unknown[] => cluster.node('n2').disk.synced(key)!.state!.retained!.entries();
  return writes.flatMap(entriesOf).length;
}

const TTL_MS = 10_000;

/** Repeats puts whose TTL would have passed, if it counted from their interrupted attempts (scenario D40). */
function countsTtlFromRepeat(): void {
  const run = new InterruptedWrites(() => ({ ...put('6'), ttlMs: TTL_MS }) as Mutation);
  run.interrupt();
  run.run(2 * TTL_MS);
  const get = { kind: 'get', level: 'ALL', allowStale: false, timeoutMs: TTL_MS } as const;
  assert.equal(new Set(run.writes.map(({ created }) => created === undefined)).size, 2);
  for (const write of run.writes) {
    const { key, created } = write;
    const stored = run.call('n1', { ...get, key: idempotencyRecordKey(key) }, 'executeInternal');
    const interrupted =
      stored.kind === 'value' && stored.value !== null ? decodeIdempotencyRecord(stored.value) : undefined;
    const reply = run.repeat(write);
    assert(reply.kind === 'mutated');
    assert.equal(reply.receipt.replayed, created !== undefined);
    const read = run.call('n3', { ...get, key });
    assert(read.kind === 'value');
    assert.equal(read.value !== null, created === undefined);
    if (interrupted === undefined) continue;
    // The interrupted attempt arrives late, under its own operation ID.
    const operation = makeOperation(interrupted.operation, 'consensus', write.mutation);
    run.call('n1', { ...get, kind: 'mutate', key, operation, idempotencyKey: null }, 'executeInternal');
    assert.deepEqual(run.versionOf(key), read.version);
  }
}

export const RETAINED_CHECKS: { readonly [title: string]: () => void } = {
  ...EARLY_REPLY_CHECKS,
  'a TTL counts from the repeat that applies the put': countsTtlFromRepeat,
  'an interrupted put gets its answer': () => answersAfterCrash(() => put('6')),
  'an interrupted delete gets its answer': () => answersAfterCrash(() => ({ kind: 'delete', expect: null })),
  'an interrupted increment gets its sum': () => answersAfterCrash(addTwo),
  'an interrupted compare-and-set gets its answer': () =>
    answersAfterCrash((version) => put('6', version), 'CONDITION_FAILED'),

  'a look-up finds an interrupted write, or prevents it'() {
    const run = new InterruptedWrites(addTwo);
    run.interrupt();
    run.flood('n1');
    for (const write of run.writes) {
      const found = codeOf(run.repeat({ ...write, mutation: OUTCOME_LOOKUP }));
      assert.equal(found, write.created === undefined ? 'CONDITION_FAILED' : 'mutated');
      const reply = run.repeat(write);
      assert.equal(reply.kind === 'mutated' ? reply.counter : undefined, write.created && 7);
    }
  },

  'the operation id of a shared record is replaced too'() {
    const run = new InterruptedWrites(addTwo);
    const [n1, write] = [run.cluster.node('n1'), run.writes[0]!];
    const { key, mutation } = write;
    const record = { key, fingerprint: fingerprintOf(mutation), operation: n1.mint(key)!, shared: true, outcome: null };
    const create = run.request('n1', idempotencyRecordKey(key), idempotencyRecordPut(record, 'absent'));
    n1.executeInternal(create, (reply) => assert.equal(reply.kind, 'mutated'));
    run.run(100);
    run.flood('n1');
    for (const reply of [run.repeat(write), run.repeat(write)])
      assert.equal(reply.kind === 'mutated' && reply.counter, 102);
  },

  'retained outcomes survive a crash of every replica'() {
    const run = new InterruptedWrites(() => put('6'));
    run.interrupt('n1', ['n1', 'n2', 'n3']);
    run.flood('n1');
    assertAnswers(run);
  },

  'outcomes whose callers stay away move to their records'() {
    const run = new InterruptedWrites(addTwo);
    run.interrupt();
    assert(retainedCount(run) > 0);
    for (const pauseMs of [40_000, 100]) {
      run.run(pauseMs);
      run.flood('n1');
    }
    assert.equal(retainedCount(run), 0);
    assertAnswers(run);
  },

  'the next write drops an outcome once it is recorded, and not before'() {
    const run = new InterruptedWrites(addTwo);
    const replies = run.begin('n1');
    run.run(200);
    assert.equal(replies.size, run.writes.length);
    run.flood('n1');
    assert.equal(retainedCount(run), 0);
    const { key } = run.writes[0]!;
    const n1 = run.cluster.node('n1');
    const retained = (): number => n1.disk.synced(key)!.state!.retained!.entries().length;
    n1.execute(run.request('n1', key, addTwo(), 'second'), () => undefined);
    run.run(1_000, () => retained() === 1);
    run.call('n1', run.request('n1', key, put('0')));
    assert.equal(retained(), 1);
  },

  'a paused attempt applies nothing after its outcome was dropped'() {
    const run = new InterruptedWrites(addTwo);
    const late = run.begin('n3');
    run.cluster.node('n3').pause();
    for (const write of run.writes) assert.equal(codeOf(run.repeat(write, 'n1')), 'mutated');
    run.flood('n1');
    run.cluster.node('n3').resume();
    run.run(10_000, () => late.size === run.writes.length);
    for (const write of run.writes) {
      const reply = late.get(write)!;
      assert.equal(reply.kind === 'mutated' ? reply.counter : codeOf(reply), 7);
      const sum = run.call('n1', run.request('n1', write.key, makeIncrement(0)));
      assert.equal(sum.kind === 'mutated' && sum.counter, 100);
    }
  },

  'an outcome that an LWW write erased stays unknown'() {
    const run = new InterruptedWrites(addTwo);
    run.interrupt();
    withBlindWrites(() => run.flood('n1', 'lww'));
    run.flood('n1');
    assertUnknownOrReplayed(run);
  },

  'an outcome that an owner write did not report stays unknown'() {
    const run = new InterruptedWrites(() => put('6'));
    run.cluster.network.options.rewrite = (_from, _to, frame) => withoutRetention(frame);
    run.interrupt();
    run.cluster.network.options.rewrite = undefined;
    run.cluster.node('n1').pause();
    run.flood('n2');
    run.cluster.node('n1').resume();
    assertUnknownOrReplayed(run);
  },
};
