/** Runs the steps of a backup against nodes on virtual time, so that a test can commit between any two of them. */
import { bytes, ballotAt, text } from '../../core/register/operations.js';
import type { Answer, TestCluster } from '../../node/test-cluster.js';
import { Timeline } from '../../node/timeline.js';
import type { BackupEntry } from '../../../src/adapters/backup/part-files.js';
import { ReadyNodes } from '../../../src/adapters/backup/ready-nodes.js';
import { SlotMarks } from '../../../src/adapters/backup/slot-marks.js';
import { TransactionTracker } from '../../../src/adapters/backup/transaction-tracker.js';
import { makeOperation } from '../../../src/core/register/operation.js';
import type { MarkReport, MarkRequest } from '../../../src/core/transaction/mark-change.js';
import { slotKey } from '../../../src/core/transaction/slot.js';
import { transactionOf } from '../../../src/core/register/transaction.js';
import type { AdminCalls } from '../../../src/ports/admin.js';

export const SLOT = 7;
type Values = Record<string, string | null>;

/** Starts a transaction in {@link SLOT}. A null value deletes the key. */
export function commit(cluster: TestCluster, values: Values): Answer {
  const items = Object.entries(values).map(([key, value]) => ({
    key,
    expect: null,
    write: { value: value === null ? null : bytes(value), encoding: 'bytes', ttlMs: 0 } as const,
  }));
  const operation = makeOperation(ballotAt(cluster.opTime()), 'consensus', transactionOf('commit', items));
  return cluster.mutate(cluster.replicasOf(slotKey(SLOT))[0]!, slotKey(SLOT), operation, {
    level: 'QUORUM',
    timeoutMs: 30_000,
  });
}

export function resultOf<T>({ timeline }: TestCluster, start: (done: (result: T | Error) => void) => void): T {
  const results: (T | Error)[] = [];
  start((result) => results.push(result));
  for (timeline.settle(); results.length === 0;) timeline.advance(5);
  if (results[0] instanceof Error) throw results[0];
  return results[0]!;
}

export class SteppedBackup {
  /** What a restore would hold. */
  readonly values: Values = {};
  readonly requests: MarkRequest[] = [];
  /** The backup's own time, which drives its renewals. */
  readonly timeline = new Timeline();
  readonly marks: SlotMarks;
  readonly tracker: TransactionTracker;
  afterRead: (key: string) => void = () => undefined;
  /** Throw to lose the reply. */
  afterMarks: (request: MarkRequest) => void = () => undefined;
  readonly #via: string;

  constructor(private readonly cluster: TestCluster) {
    this.#via = cluster.replicasOf(slotKey(SLOT))[0]!;
    const nodes = [{ id: this.#via, address: this.#via }];
    const calls = {
      status: async () => ({ node: this.#via, nodes, replicas: 1, ready: true }),
      marks: async (request: MarkRequest) => {
        this.requests.push(request);
        const report = this.deliver(request);
        this.afterMarks(request);
        return report;
      },
    };
    this.marks = new SlotMarks(new ReadyNodes([this.#via], () => calls as unknown as AdminCalls));
    const read = async (keys: readonly string[]) => keys.flatMap((key) => this.#read(key));
    this.tracker = new TransactionTracker({ marks: this.marks, clock: this.timeline.clock(), read });
  }

  get pauses(): number[] {
    return this.requests.map(({ pauseMs }) => pauseMs).filter((ms) => ms > 0);
  }

  deliver(request: MarkRequest): MarkReport {
    return resultOf(this.cluster, (done) => this.cluster.of(this.#via).node.marks(request, done));
  }

  copy(key: string): void {
    this.#apply(this.#read(key));
  }

  async finish(): Promise<Values> {
    for await (const entries of this.tracker.overrides()) this.#apply(entries);
    return this.values;
  }

  #read(key: string): BackupEntry[] {
    const record = resultOf<Uint8Array | null>(this.cluster, (done) =>
      this.cluster
        .of(this.#via)
        .node.records({ keys: [key], ballots: [] }, (error, [found]) => done(error ?? found?.state?.value ?? null)),
    );
    const entries = record === null ? [] : [{ key, record: Uint8Array.from(record) }];
    this.afterRead(key);
    return entries;
  }

  #apply(entries: readonly BackupEntry[]): void {
    for (const { key, record } of entries) this.values[key] = record.length === 0 ? null : text(record);
  }
}
