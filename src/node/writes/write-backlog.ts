/**
 * Keeps each key's latest unfinished asynchronous write, in memory and as a hint to this node, and repeats it until
 * consensus has decided it (docs/protocol.md rule 33).
 */
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import type { ErrorCode } from '../../core/errors.js';
import { discardedWrite, prospectOf, writeOf } from '../../core/register/async-write.js';
import type { Micros } from '../../core/register/ballot.js';
import { lwwState } from '../../core/register/mutation.js';
import { payloadBytes, type Operation } from '../../core/register/operation.js';
import type { StoredHint } from '../../core/repair/hints.js';
import type { MutateRequest, Reply } from '../../core/requests/request.js';
import type { MetadataCodec } from '../../ports/codecs.js';
import type { Kv } from '../../ports/kv.js';
import type { RepairContext } from '../repair/context.js';
import { hintEntry } from '../repair/hinted-handoff.js';
import type { RecordChange } from '../replica/record-watcher.js';
import { reachesMajority } from '../requests/key-replicas.js';
import type { RequestSource } from '../requests/request-check.js';

const REPEAT_PERIOD_MS = 100;
const REPEATS_IN_FLIGHT_MAX = 128;
/** After these, no attempt can apply the write. A look-up under rule 21 causes the mismatch. */
const FINAL_REFUSALS: readonly ErrorCode[] = ['TOO_OLD', 'OP_MISMATCH'];

interface KeptWrite {
  readonly operation: Operation;
  isRunning: boolean;
  /** The reads that wait, each for the write that was the latest when it arrived. */
  waiters: { readonly time: Micros; readonly resume: () => void }[];
}

interface WriteBacklogDeps {
  readonly context: () => RepairContext;
  readonly codec: MetadataCodec;
  readonly execute: Kv['execute'];
  /** Called if an acknowledged write may not have been applied, and never will be. */
  readonly onDropped: (key: string, operation: Operation) => void;
}

export class WriteBacklog {
  bytes = 0;
  readonly #writes = new Map<string, KeptWrite>();
  #repeats = 0;
  #isScheduled = false;
  #isStopped = false;

  constructor(private readonly deps: WriteBacklogDeps) {}

  get size(): number {
    return this.#writes.size;
  }

  at(key: string): KeptWrite | undefined {
    return this.#writes.size === 0 ? undefined : this.#writes.get(key);
  }

  keys(): string[] {
    return [...this.#writes.keys()];
  }

  /** The hints stay on disk for the next start. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Stores a write in the next commit. */
  keep(key: string, operation: Operation, isRunning: boolean): void {
    if (!this.#add(key, { operation, isRunning, waiters: [] })) return;
    const { self, clock, replica } = this.deps.context();
    const storedAtMs = Math.floor(clock.physicalMicros() / 1_000);
    const hint = { target: self.node, key, ballot: operation.id, state: lwwState(operation), storedAtMs };
    replica.writeMetadata(hintEntry(self.node, key, this.deps.codec.packHint(hint)));
  }

  /** Takes a hint that an earlier process has stored. */
  restore({ key, ballot, state }: StoredHint): void {
    this.#add(key, { operation: writeOf(state, ballot.node)!, isRunning: false, waiters: [] });
  }

  /** Keeps a write that only the replaced record had, as after its owner was cut off. Returns true if there is one. */
  replaced({ key, before, after }: RecordChange): boolean {
    const { self, links } = this.deps.context();
    const operation = discardedWrite(before, after, self.node, links.now());
    if (operation !== undefined) this.keep(key, operation, false);
    return operation !== undefined;
  }

  /** Handles the end of an attempt. Returns true if the write is decided, and otherwise keeps it. */
  attempted(key: string, operation: Operation, reply: Reply, isAcknowledged = true): boolean {
    const isDecided = reply.kind !== 'error' || FINAL_REFUSALS.includes(reply.error.code);
    if (!isDecided) this.keep(key, operation, false);
    else if (isAcknowledged && (reply.kind !== 'mutated' || reply.receipt.superseded))
      this.#reportDropped(key, operation);
    const kept = this.at(key);
    if (kept === undefined) return isDecided;
    const { time } = operation.id;
    while (kept.waiters.length > 0 && kept.waiters[0]!.time <= time) kept.waiters.shift()!.resume();
    if (kept.operation.id.time > time) return isDecided;
    kept.isRunning = false;
    if (isDecided) this.#remove(key, kept);
    else this.#repeatLater();
    return isDecided;
  }

  /** Calls `done` once an attempt of the key's write has ended, or after `timeoutMs`. */
  afterAttempt(key: string, timeoutMs: number, done: () => void): void {
    const { clock } = this.deps.context();
    const kept = this.#writes.get(key);
    if (kept === undefined) return done();
    let isWaiting = true;
    const resume = (): void => {
      timer.cancel();
      if (isWaiting) clock.defer(done);
      isWaiting = false;
    };
    const timer = clock.setTimer(timeoutMs, resume);
    kept.waiters.push({ time: kept.operation.id.time, resume });
    if (!kept.isRunning && this.#repeats < REPEATS_IN_FLIGHT_MAX) this.#repeat(key, kept);
  }

  /** The report names the winner, which a read first copies to the local record if necessary. */
  #reportDropped(key: string, operation: Operation): void {
    const { context, execute, onDropped } = this.deps;
    const { replica, links } = context();
    replica.newest(key, (record) => {
      if (prospectOf(record, operation, links.now()) !== 'new') return onDropped(key, operation);
      const read = { kind: 'get', key, level: 'QUORUM', allowStale: false, timeoutMs: TOTAL_TIMEOUT_MS } as const;
      execute(read, () => onDropped(key, operation));
    });
  }

  #add(key: string, write: KeptWrite): boolean {
    const earlier = this.#writes.get(key);
    if (earlier !== undefined && earlier.operation.id.time >= write.operation.id.time) return false;
    write.waiters = earlier?.waiters ?? write.waiters;
    this.bytes += payloadBytes(write.operation.mutation) - (earlier ? payloadBytes(earlier.operation.mutation) : 0);
    this.#writes.set(key, write);
    if (!write.isRunning) this.#repeatLater();
    return true;
  }

  #remove(key: string, { operation }: KeptWrite): void {
    const { self, replica } = this.deps.context();
    this.#writes.delete(key);
    this.bytes -= payloadBytes(operation.mutation);
    replica.writeMetadata(hintEntry(self.node, key, null));
  }

  #repeatLater(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    const context = this.deps.context();
    context.clock.setTimer(REPEAT_PERIOD_MS, () => {
      this.#isScheduled = false;
      if (this.#isStopped) return;
      for (const [key, kept] of [...this.#writes]) {
        if (kept.isRunning) continue;
        if (this.#repeats < REPEATS_IN_FLIGHT_MAX && reachesMajority(context, context.ring.replicasOf(key)))
          this.#repeat(key, kept);
        else this.#repeatLater();
      }
    });
  }

  #repeat(key: string, kept: KeptWrite): void {
    kept.isRunning = true;
    this.#repeats += 1;
    this.deps.execute(completionOf(key, kept.operation), (reply) => {
      this.#repeats -= 1;
      this.attempted(key, kept.operation, reply);
    });
  }
}

/** Returns the request that finishes an asynchronous write. Having no level tells it from a client's. */
export function completionOf(key: string, operation: Operation): MutateRequest {
  return { kind: 'mutate', key, level: null, operation, idempotencyKey: null, timeoutMs: TOTAL_TIMEOUT_MS };
}

/** Under PC/EC, whether the request was made by {@link completionOf}. */
export function isCompletion({ operation, level }: MutateRequest, { origin }: RequestSource): boolean {
  return operation.form === 'lww' && level === null && origin !== 'client';
}
