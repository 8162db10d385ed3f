/**
 * Keeps each key's latest unfinished asynchronous write, in memory and as a hint to this node, and repeats it until
 * consensus has decided it (docs/protocol.md rule 33).
 */
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import type { ErrorCode } from '../../core/errors.js';
import { operationOf } from '../../core/register/async-write.js';
import { compareBallots, NO_BALLOT, type Ballot } from '../../core/register/ballot.js';
import { lwwState } from '../../core/register/mutation.js';
import { payloadBytes, type Operation } from '../../core/register/operation.js';
import type { StoredHint } from '../../core/repair/hints.js';
import type { MutateRequest, Reply } from '../../core/requests/request.js';
import type { MetadataCodec } from '../../ports/codecs.js';
import type { Kv } from '../../ports/kv.js';
import type { RepairContext } from '../repair/context.js';
import { hintEntry } from '../repair/hinted-handoff.js';
import { reachesMajority } from '../requests/key-replicas.js';
import type { RequestSource } from '../requests/request-check.js';

const REPEAT_PERIOD_MS = 100;
const REPEATS_IN_FLIGHT_MAX = 128;
/** After these, no attempt can apply the write. A look-up under rule 21 causes the mismatch. */
const FINAL_REFUSALS: readonly ErrorCode[] = ['TOO_OLD', 'OP_MISMATCH'];

interface KeptWrite {
  readonly operation: Operation;
  /** A lower bound of the ballot under which the write will be applied. */
  readonly accepted: Ballot;
  isRunning: boolean;
  /** The reads that wait, each for the write that was the latest when it arrived. */
  waiters: { readonly id: Ballot; readonly resume: () => void }[];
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

  /** The hints stay on disk for the next start. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Stores a write whose attempt is running, in the next commit. */
  keep(key: string, operation: Operation, accepted = NO_BALLOT): void {
    if (!this.#add(key, { operation, accepted, isRunning: true, waiters: [] })) return;
    const { self, clock, replica } = this.deps.context();
    const storedAtMs = Math.floor(clock.physicalMicros() / 1_000);
    const hint = { target: self.node, key, ballot: operation.id, state: lwwState(operation), storedAtMs };
    replica.writeMetadata(hintEntry(self.node, key, this.deps.codec.packHint(hint)));
  }

  /** Takes a hint that an earlier process has stored. */
  restore({ key, ballot, state }: StoredHint): void {
    this.#add(key, { operation: operationOf(ballot, state), accepted: NO_BALLOT, isRunning: false, waiters: [] });
    this.#repeatLater();
  }

  /** Handles the end of an attempt. Returns true if the write is decided, and otherwise keeps it. */
  attempted(key: string, operation: Operation, reply: Reply, isAcknowledged = true): boolean {
    const isDecided = reply.kind !== 'error' || FINAL_REFUSALS.includes(reply.error.code);
    if (!isDecided) this.keep(key, operation);
    else if (isAcknowledged && (reply.kind !== 'mutated' || reply.receipt.superseded))
      this.deps.onDropped(key, operation);
    const kept = this.at(key);
    if (kept === undefined) return isDecided;
    const isCovered = ({ id }: { readonly id: Ballot }): boolean => compareBallots(id, operation.id) <= 0;
    while (kept.waiters.length > 0 && isCovered(kept.waiters[0]!)) kept.waiters.shift()!.resume();
    if (!isCovered(kept.operation)) return isDecided;
    kept.isRunning = false;
    if (isDecided) this.#remove(key, kept);
    else this.#repeatLater();
    return isDecided;
  }

  /** Calls `done` once an attempt of the key's write has ended, or after `timeoutMs`. */
  afterAttempt(key: string, timeoutMs: number, done: () => void): void {
    const { clock } = this.deps.context();
    const kept = this.#writes.get(key)!;
    let isWaiting = true;
    const resume = (): void => {
      timer.cancel();
      if (isWaiting) clock.defer(done);
      isWaiting = false;
    };
    const timer = clock.setTimer(timeoutMs, resume);
    kept.waiters.push({ id: kept.operation.id, resume });
    if (!kept.isRunning) this.#repeat(key, kept);
  }

  #add(key: string, write: KeptWrite): boolean {
    const earlier = this.#writes.get(key);
    if (earlier !== undefined && compareBallots(earlier.operation.id, write.operation.id) >= 0) return false;
    write.waiters = earlier?.waiters ?? write.waiters;
    this.bytes += payloadBytes(write.operation.mutation) - (earlier ? payloadBytes(earlier.operation.mutation) : 0);
    this.#writes.set(key, write);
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
export function completionOf(key: string, operation: Operation, above?: Ballot): MutateRequest {
  return { kind: 'mutate', key, level: null, operation, idempotencyKey: null, above, timeoutMs: TOTAL_TIMEOUT_MS };
}

/** Under PC/EC, whether the request was made by {@link completionOf}. */
export function isCompletion({ operation, level }: MutateRequest, { origin }: RequestSource): boolean {
  return operation.form === 'lww' && level === null && origin !== 'client';
}
