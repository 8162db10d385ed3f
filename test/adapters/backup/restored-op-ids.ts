/**
 * Backs up real nodes on virtual time beside calls with an `opId`, restores the backup, and repeats every call
 * (docs/protocol.md rule 34). A repeat must be replayed if the backup holds its write, and applied if it does not.
 */
import assert from 'node:assert/strict';
import { ClusterReader } from '../../../src/adapters/backup/cluster-reader.js';
import type { BackupPages } from '../../../src/adapters/backup/part-files.js';
import { ReadyNodes } from '../../../src/adapters/backup/ready-nodes.js';
import { SlotMarks } from '../../../src/adapters/backup/slot-marks.js';
import { TransactionTracker } from '../../../src/adapters/backup/transaction-tracker.js';
import { decodeRecord, encodeRecords } from '../../../src/adapters/disk/record-codec.js';
import { POLICIES } from '../../../src/core/policy.js';
import { makeOperation, type Mutation } from '../../../src/core/register/operation.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import { decodeInteger } from '../../../src/core/register/stored-integer.js';
import { transactionOf } from '../../../src/core/register/transaction.js';
import type { MarkReport } from '../../../src/core/transaction/mark-change.js';
import { slotKey } from '../../../src/core/transaction/slot.js';
import type { AdminCalls, BallotPage, RecordReport } from '../../../src/ports/admin.js';
import { ballotAt, bytes } from '../../core/register/operations.js';
import { TestCluster, type Answer } from '../../node/test-cluster.js';
import { Timeline } from '../../node/timeline.js';
import { fc } from '../../property-testing.js';
import { Prng } from '../../sim/plan/prng.js';
import { commit, resultOf, SLOT } from './stepped-backup.js';

const NODES = ['n1', 'n2', 'n3'];
const UNBOUNDED = { min: Number.MIN_SAFE_INTEGER, max: Number.MAX_SAFE_INTEGER, ttlMs: 0 };

const calls = fc.record({
  kind: fc.constantFrom('increment', 'transaction', 'put', 'delete'),
  /** The call starts before this request of the backup. 0 is before the backup. */
  step: fc.nat(16),
  /** A short timeout abandons the call, and its record keeps no outcome. */
  timeoutMs: fc.constantFrom(5_000, 5_000, 3, 8, 15),
  /** The time until the next event, during which the call may not finish. */
  waitMs: fc.constantFrom(0, 4, 12, 100),
  /** Whether other writes then push the call out of its counter's window. */
  isBusy: fc.constantFrom(false, false, false, true),
});
type Call = (typeof calls extends fc.Arbitrary<infer Value> ? Value : never) & { readonly index: number };

export const scenarios = fc.record({
  policy: fc.constantFrom(...POLICIES),
  seed: fc.nat(),
  calls: fc.array(calls, { minLength: 8, maxLength: 24 }).map((all) => all.map((one, index) => ({ ...one, index }))),
});
type Scenario = typeof scenarios extends fc.Arbitrary<infer Value> ? Value : never;

/** Each call adds its own bit to the counters or writes its own key, so the data shows which calls it includes. */
function send(cluster: TestCluster, { kind, index, timeoutMs }: Call): Answer {
  const add = { kind: 'increment', by: 2 ** index, ...UNBOUNDED, expect: null } as const;
  const both = ['a', 'z'].map((key) => ({ key, expect: null, write: add }));
  const writes: Record<Call['kind'], [string, Mutation]> = {
    increment: ['a', add],
    transaction: [slotKey(SLOT), transactionOf('commit', both)],
    put: [`key${index}`, { kind: 'put', value: bytes('v'), encoding: 'bytes', ttlMs: 0, expect: null }],
    delete: [`key${index}`, { kind: 'delete', expect: null }],
  };
  const [key, mutation] = writes[kind];
  const operation = makeOperation(ballotAt(cluster.opTime()), 'consensus', mutation);
  const request = { idempotencyKey: `op${index}`, level: 'QUORUM', timeoutMs } as const;
  return cluster.mutate(cluster.replicasOf(key)[0]!, key, operation, request);
}

function countOf(cluster: TestCluster, { kind, index }: Call): number {
  const read = (key: string) => cluster.value(cluster.get('n1', key, { level: 'ALL' }));
  if (kind === 'put' || kind === 'delete') return Number((read(`key${index}`).value !== null) === (kind === 'put'));
  const { value, encoding } = read(kind === 'increment' ? 'a' : 'z');
  return value === null ? 0 : (decodeInteger({ value, encoding })!.integer >> index) & 1;
}

/** Calls `beforeRequest` before each request to a node. */
export function adminNodes(cluster: TestCluster, beforeRequest: () => void = () => undefined): ReadyNodes {
  const ask = <T>(start: (done: (result: T | Error) => void) => void): T => {
    beforeRequest();
    return resultOf(cluster, start);
  };
  const open = (id: string): AdminCalls => {
    const { node, clock } = cluster.of(id);
    const status = { node: id, nodes: NODES.map((one) => ({ id: one, address: one })), replicas: 3, ready: true };
    const served: Pick<AdminCalls, 'ballots' | 'records' | 'marks'> = {
      ballots: async (from) => ask<BallotPage>((done) => node.ballots(from, done)),
      records: async (request) =>
        ask<RecordReport>((done) =>
          node.records(request, (error, records, missing) =>
            done(error ?? { records: encodeRecords(records), clock: clock.physicalMicros(), missing }),
          ),
        ),
      // Only one slot has commits, and marking the others would take most of the time.
      marks: async (request) => {
        const slots = request.slots.filter(({ slot }) => slot === SLOT);
        const idle = request.slots.filter(({ slot }) => slot !== SLOT);
        const answers = idle.map(({ slot }) => ({ slot, mark: { createdAt: 1, sequence: 1, taken: [] } }));
        if (slots.length === 0 && idle.length > 0) return { isEnabled: true, results: answers };
        const { isEnabled, results } = ask<MarkReport>((done) => node.marks({ ...request, slots }, done));
        return { isEnabled, results: [...answers, ...results] };
      },
    };
    return { ...served, status: async () => status } as unknown as AdminCalls;
  };
  return new ReadyNodes(NODES, open);
}

export async function backUp(nodes: ReadyNodes) {
  using reader = new ClusterReader(nodes);
  const read = (keys: readonly string[]) => reader.readAgain(keys);
  const tracker = new TransactionTracker({ marks: new SlotMarks(nodes), clock: new Timeline().clock(), read });
  const records = new Map<string, ReplicaRecord>();
  await tracker.begin(() => undefined);
  const steps: BackupPages[] = [reader.backupEntries(), tracker.overrides(), reader.singleKeyRecords()];
  for (const pages of steps)
    for await (const entries of pages)
      for (const { key, record } of entries) {
        if (record.length === 0) records.delete(key);
        else records.set(key, decodeRecord(record));
      }
  return { records, hasIdempotencyRecords: reader.hasIdempotencyRecords };
}

export function restore(source: TestCluster, records: ReadonlyMap<string, ReplicaRecord>): TestCluster {
  const now = source.opTime();
  const cluster = new TestCluster({ startsNodes: false, floor: ballotAt(now + 500_000) });
  cluster.timeline.advance(Math.ceil((now - cluster.opTime()) / 1_000) + 2_000);
  for (const { store, node } of cluster.members.values()) {
    for (const [key, record] of records) store.records.set(key, record);
    node.start();
  }
  while (![...cluster.members.values()].every(({ node }) => node.canServe())) cluster.timeline.advance(5);
  return cluster;
}

/** Copies the cluster, and calls `runStep` wherever calls may run. */
type Copy = (source: TestCluster, runStep: () => void) => Promise<{ records: ReadonlyMap<string, ReplicaRecord> }>;

/** Returns for each call whether the backup held it. */
export async function checkRestoredOpIds({ policy, seed, calls: all }: Scenario, copy: Copy): Promise<boolean[]> {
  const source = new TestCluster({ policy });
  const deleted = all.filter(({ kind }) => kind === 'delete').map(({ index }) => [`key${index}`, 'v'] as const);
  source.mutated(commit(source, { other: 'v', ...Object.fromEntries(deleted) }));
  source.timeline.advance(50);
  const random = new Prng(seed, 'delays');
  source.network.delayMs = () => random.pick([0, 1, 2, 5]);
  let step = 0;
  const runStep = (): void => {
    for (const call of all.filter((one) => one.step === step)) {
      send(source, call);
      source.timeline.advance(call.waitMs);
      for (let count = 0; call.isBusy && count < 40; count += 1) {
        const nothing = { kind: 'increment', by: 0, ...UNBOUNDED, expect: null } as const;
        source.mutate('n1', 'a', makeOperation(ballotAt(source.opTime()), 'consensus', nothing), { level: 'QUORUM' });
      }
    }
    step += 1;
  };
  runStep();
  const { records } = await copy(source, runStep);

  const restored = restore(source, records);
  const held = all.map((call) => countOf(restored, call) === 1);
  for (const call of all) {
    const reply = restored.reply(send(restored, { ...call, timeoutMs: 5_000 }));
    const result = reply.kind === 'mutated' ? reply.receipt.replayed : JSON.stringify(reply);
    assert.equal(result, held[call.index], `call ${call.index}: held ${held[call.index]}, replayed ${result}`);
  }
  for (const call of all) assert.equal(countOf(restored, call), 1, `call ${call.index} was not applied exactly once`);
  return held;
}
