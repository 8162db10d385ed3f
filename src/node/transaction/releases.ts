/** Releases intents, and tracks which commit entries can be dropped (docs/protocol.md rules T6 and T9). */
import type { Micros } from '../../core/register/ballot.js';
import type { Version } from '../../core/register/version.js';
import { sameAttempt, type TransactionAttempt, type AttemptId, type Release } from '../../core/register/intent.js';
import { commitOf, type CommitEntry } from '../../core/transaction/slot.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import type { TransactionContext } from './context.js';
import type { InternalCalls } from './internal-calls.js';
import type { SlotStore, SlotView } from './slots.js';

/** After this many tries, a release or recovery is left to the next waiter or to the sweeper. */
const TRIES_MAX = 4;
/**
 * The number of released attempts remembered per slot. Forgetting one is harmless: its keys are just released a second
 * time.
 */
const RELEASED_ATTEMPTS_MAX = 1_024;

/** What this process knows about the commit entries of one slot. */
interface SlotCommitTracking {
  /** The attempts that this process is committing or releasing. */
  active: AttemptId[];
  /** The committed attempts whose releases were all acknowledged. */
  released: readonly AttemptId[];
  isCleaning: boolean;
}

export class IntentReleaser {
  readonly #entries = new Map<number, SlotCommitTracking>();

  constructor(
    private readonly context: TransactionContext,
    private readonly calls: InternalCalls,
    private readonly slots: SlotStore,
  ) {}

  /** Releases an attempt that can never commit. */
  abort(attempt: TransactionAttempt, keys: readonly string[], done: () => void = ignore): void {
    this.#deactivate(attempt);
    this.#release({ attempt, writes: [] }, attempt.time, keys, done);
  }

  /** Keeps the attempt's commit entry from counting as abandoned until its keys are released. */
  activate(attempt: TransactionAttempt): void {
    this.#entriesOf(attempt.slot).active.push(attempt);
  }

  /** Applies the writes of a chosen commit entry, and releases the other `keys`. Only its coordinator knows the time. */
  complete(
    slot: number,
    entry: CommitEntry,
    keys: readonly string[],
    done: () => void = ignore,
    committedAt = entry.attempt.time,
  ): void {
    const { attempt, writes } = entry;
    this.#release(entry, committedAt, keys, (acknowledged) => {
      const entries = this.#entriesOf(slot);
      entries.active = without(entries.active, [attempt]);
      if (writes.length > 0 && writes.every(({ key }) => acknowledged.includes(key)))
        entries.released = [...entries.released.slice(1 - RELEASED_ATTEMPTS_MAX), attempt];
      done();
    });
  }

  /** Finds out whether the attempt has committed, cancels it if not, and releases the keys (rule T6). It may fail. */
  recover(attempt: TransactionAttempt, keys: readonly string[], done: () => void = ignore, tries = 1): void {
    const { slots } = this;
    this.#deactivate(attempt);
    slots.read(attempt.slot, this.#deadlineMs, (view) => {
      if (view.kind === 'error') return done();
      const entry = commitOf(view.slot, attempt);
      if (entry !== undefined) return this.complete(attempt.slot, entry, keys, done);
      if (view.slot.generation > attempt.generation) return this.abort(attempt, keys, done);
      const cancelled = { ...view.slot, generation: attempt.generation + 1 };
      slots.replace(view, cancelled, slots.newDecision(attempt.slot), this.#deadlineMs, (reply) => {
        if (reply.kind === 'mutated') this.abort(attempt, keys, done);
        else if (tries < TRIES_MAX) this.recover(attempt, keys, done, tries + 1);
        else done();
      });
    });
  }

  /** Returns the attempts whose entries the next commit may drop, and starts to release any abandoned ones. */
  droppable(view: SlotView): readonly AttemptId[] {
    const entries = this.#entriesOf(view.number);
    if (!entries.isCleaning && this.#findAbandonedCommits(view).length > 0) this.#cleanUp(view.number, entries);
    return entries.released;
  }

  dropped(slot: number, attempts: readonly AttemptId[]): void {
    const entries = this.#entriesOf(slot);
    entries.released = entries.released === attempts ? [] : without(entries.released, attempts);
  }

  #findAbandonedCommits({ number, slot }: SlotView): CommitEntry[] {
    const { active, released } = this.#entriesOf(number);
    return slot.commits.filter(({ attempt }) => !includes(released, attempt) && !includes(active, attempt));
  }

  /** The local copy may list a commit that is never chosen, so only the entries of a consistent read are released. */
  #cleanUp(slot: number, entries: SlotCommitTracking): void {
    entries.isCleaning = true;
    this.slots.read(slot, this.#deadlineMs, (chosen) => {
      const release = (entry: CommitEntry, done: () => void): void =>
        this.complete(
          slot,
          entry,
          entry.writes.map(({ key }) => key),
          done,
        );
      forEachLimited(chosen.kind === 'error' ? [] : this.#findAbandonedCommits(chosen), 4, release, () => {
        entries.isCleaning = false;
      });
    });
  }

  #release(
    { attempt, writes }: CommitEntry,
    time: Micros,
    keys: readonly string[],
    done: (acknowledged: string[]) => void,
  ): void {
    const acknowledged: string[] = [];
    const deadlineMs = this.#deadlineMs;
    let left = keys.length;
    if (left === 0) done(acknowledged);
    for (const key of keys) {
      const stamp: Version | null = writes.find((write) => write.key === key)?.stamp ?? null;
      this.#send(key, { kind: 'release', attempt, stamp, expect: null }, time, deadlineMs, (isAcknowledged) => {
        if (isAcknowledged) acknowledged.push(key);
        left -= 1;
        if (left === 0) done(acknowledged);
      });
    }
  }

  #send(
    key: string,
    release: Release,
    time: Micros,
    deadlineMs: number,
    done: (isAcknowledged: boolean) => void,
    tries = 1,
  ): void {
    const { calls } = this;
    calls.release(key, release, time, deadlineMs, (reply) => {
      if (reply.kind === 'mutated' || tries === TRIES_MAX || calls.timeLeft(deadlineMs) === 0)
        done(reply.kind === 'mutated');
      else calls.backOff(tries + 2, () => this.#send(key, release, time, deadlineMs, done, tries + 1));
    });
  }

  #deactivate(attempt: TransactionAttempt): void {
    const entries = this.#entriesOf(attempt.slot);
    entries.active = without(entries.active, [attempt]);
  }

  #entriesOf(slot: number): SlotCommitTracking {
    let entries = this.#entries.get(slot);
    if (entries === undefined) this.#entries.set(slot, (entries = { active: [], released: [], isCleaning: false }));
    return entries;
  }

  get #deadlineMs(): number {
    return this.context.clock.monotonicMs() + 3 * this.context.attemptTimeoutMs();
  }
}

function includes(attempts: readonly AttemptId[], attempt: AttemptId): boolean {
  return attempts.some((other) => sameAttempt(other, attempt));
}

function without(attempts: readonly AttemptId[], removed: readonly AttemptId[]): AttemptId[] {
  return attempts.filter((attempt) => !includes(removed, attempt));
}

function ignore(): void {}
