/** Pure functions that apply operations to a key's state (docs/protocol.md rules 6b, 7b, 7c and 13). */
import { CLOCK_BOUND_MS } from '../defaults.js';
import type { Ballot, Micros, ProcessId } from './ballot.js';
import {
  expiryOf,
  isLockOrRelease,
  isOutcomeLookup,
  isTentative,
  KEEP_EXPIRY,
  type Mutation,
  type Operation,
} from './operation.js';
import type { OutcomeLookup } from './op-history.js';
import type { OperationId, OutcomeEntry, WindowEntry } from './outcome-entry.js';
import { State, type StateFields } from './state.js';
import { OpWindow } from './op-window.js';
import { sameVersion, versionOf, type Version } from './version.js';
import { addToStoredValue, isAddition, type CounterFailure, type CounterResult, type Increment } from './counter.js';
import {
  INTENT_LIFETIME_MS,
  sameAttempt,
  type Intent,
  type Lock,
  type LockWrite,
  type PendingWrite,
  type Release,
} from './intent.js';
import { decodeInteger } from './stored-integer.js';
import type { RetainedOutcomes } from './retained-outcomes.js';

export type Outcome =
  | {
      /** `mismatch` means that the condition failed; `version` is then the key's current version. */
      readonly kind: 'applied' | 'mismatch';
      readonly version: Version;
      /** Whether the key had a value before. */
      readonly existed: boolean;
      /**
       * True if the previous value was written by last-writer-wins, so this outcome cannot be reported as linearizable
       * (rule 12).
       */
      readonly afterLww: boolean;
      /** True if the operation is a retry and this is the recorded outcome of an earlier attempt. */
      readonly replayed: boolean;
      /** True for an LWW write that was skipped because a later operation was already applied. */
      readonly superseded?: boolean;
      /** The result of an increment. */
      readonly counter?: CounterResult | undefined;
      /** True for a lock, and for a release that discards its write. */
      readonly keepsValue?: true;
    }
  /** A transaction has locked the key. Nothing was recorded (rule T7). */
  | { readonly kind: 'blocked'; readonly intent: Intent }
  /** The condition of a tentative put failed. Nothing was recorded (rule T4). */
  | { readonly kind: 'conflict' }
  /** The operation id was already used with a different payload. */
  | { readonly kind: 'op-mismatch' }
  /** The operation is older than the key's deduplication history, so it is unknown whether it was already applied. */
  | {
      readonly kind: 'too-old';
      readonly floor: Micros;
      /** True if the operation was never applied, unless its idempotency record has the outcome (rule 20g). */
      readonly isRenewable?: true;
    };

/** The outcome of an operation that was applied or whose condition failed. */
export type DecidedOutcome = Extract<Outcome, { readonly kind: 'applied' | 'mismatch' }>;

/** Whether the operation stored or deleted a value in this round. */
export function writesValue(outcome: Outcome): boolean {
  return outcome.kind === 'applied' && !outcome.replayed && outcome.superseded !== true && outcome.keepsValue !== true;
}

export interface ApplyContext {
  /** The ballot the new state will be proposed under. */
  readonly ballot: Ballot;
  /** The process that may write the key next without a prepare round. */
  readonly owner: ProcessId | null;
  /** The coordinator's current time, used to expire values and deduplication entries. */
  readonly now: Micros;
  /** True if no majority supports `now`, so that no value may expire (rule 30b). */
  readonly postponesExpiry?: boolean | undefined;
  /** The maximum number of operations remembered per key to deduplicate retries. */
  readonly windowSize: number;
  readonly lifetime: Micros;
  /** The retained outcomes that the new state starts from. Without them, it retains none (rule 20i). */
  readonly retained?: RetainedOutcomes | null | undefined;
  /** The history of the base state (rule 14b). */
  readonly history?: OutcomeLookup | undefined;
}

interface ApplyResult {
  /** The state to propose; the same object as `base` if nothing changed. */
  readonly state: State;
  /** One for each operation, in order. */
  readonly outcomes: readonly Outcome[];
}

type StateDraft = { -readonly [Field in Exclude<keyof StateFields, 'isDamaged'>]-?: Required<StateFields>[Field] };

/**
 * Applies operations to a key's state in order. A retried operation returns its recorded outcome and is not applied
 * again.
 */
export function applyOperations(base: State, operations: readonly Operation[], context: ApplyContext): ApplyResult {
  const draft = draftOf(base, context.owner, context.retained ?? null);
  const outcomes = new Array<Outcome>(operations.length);
  const history = operations.length > 1 ? batchHistory(base, operations, outcomes, context.history) : context.history;
  let changed = false;
  for (let index = 0; index < operations.length; index += 1) {
    const op = operations[index]!;
    const known = outcomeWithoutChange(draft, op, context.now, history);
    changed ||= known === undefined;
    // A last-writer-wins write takes its version from its operation id, so the version is the same if it is retried
    // through consensus.
    const version = op.form === 'lww' ? versionOf(op.id, 0) : versionOf(context.ballot, index);
    outcomes[index] = known ?? applyOne(draft, op, version, context);
    if (known === undefined && op.retention !== undefined)
      retainOutcome(draft, op, outcomes[index] as DecidedOutcome, context.now);
  }
  return { state: changed ? new State(draft) : base, outcomes };
}

/** Adds the outcomes of a batch to the history of its base, because one write can evict another of the same batch. */
function batchHistory(
  base: State,
  operations: readonly Operation[],
  outcomes: readonly (Outcome | undefined)[],
  history: OutcomeLookup | undefined,
): OutcomeLookup {
  const find = (id: OperationId): OutcomeEntry | undefined =>
    recordedEntries(operations, outcomes).find(
      ({ opTime, opIncarnation }) => opTime === id.time && opIncarnation === id.incarnation,
    ) ??
    base.window.outcomeOf(id) ??
    history?.find(id);
  return { floor: Math.min(base.windowFloor, history?.floor ?? Infinity), find };
}

/** Returns the entries that the operations have added to the window. */
export function recordedEntries(
  operations: readonly Operation[],
  outcomes: readonly (Outcome | undefined)[],
): OutcomeEntry[] {
  const entries: OutcomeEntry[] = [];
  for (let index = 0; index < operations.length; index += 1) {
    const [op, outcome] = [operations[index]!, outcomes[index]];
    if (outcome?.kind !== 'applied' && outcome?.kind !== 'mismatch') continue;
    if (!outcome.replayed && outcome.superseded !== true && !isLockOrRelease(op.mutation))
      entries.push(entryOf(op, outcome));
  }
  return entries;
}

function entryOf({ id, fingerprint }: Operation, outcome: DecidedOutcome): OutcomeEntry {
  const { kind, existed, afterLww, version, counter } = outcome;
  const applied = kind === 'applied';
  return { opTime: id.time, opIncarnation: id.incarnation, fingerprint, applied, existed, afterLww, version, counter };
}

/**
 * Builds the state of an LWW write. It depends only on the operation, so every retry sends the same state (rule 11).
 */
export function lwwState(op: Operation): State {
  const version = versionOf(op.id, 0);
  const { window } = OpWindow.EMPTY.append(
    {
      opTime: op.id.time,
      opIncarnation: op.id.incarnation,
      fingerprint: op.fingerprint,
      applied: true,
      existed: false,
      afterLww: true,
      version,
    },
    1,
    0,
  );
  return new State({
    version,
    value: op.mutation.kind === 'put' ? op.mutation.value : null,
    encoding: op.mutation.kind === 'put' ? op.mutation.encoding : 'bytes',
    expiresAt: expiryOf(op, op.id.time),
    owner: null,
    blind: true,
    lww: true,
    window,
    windowFloor: op.id.time,
  });
}

/** Returns the intent that the operation would have to wait for, if there is one. */
export function blockingIntent(state: State, op: Operation, now: Micros, history?: OutcomeLookup): Intent | undefined {
  if (state.intent === null) return undefined;
  const outcome = outcomeWithoutChange(draftOf(state, null, state.retained), op, now, history);
  return outcome?.kind === 'blocked' ? outcome.intent : undefined;
}

/**
 * Returns what a chosen state of any age tells about a write: its recorded outcome, that it is too old, or the intent
 * to wait for (rule 13). A condition is never evaluated, because that needs a current state.
 */
export function knownOutcome(state: State, op: Operation, now: Micros, history?: OutcomeLookup): Outcome | undefined {
  if (isLockOrRelease(op.mutation)) return undefined;
  const recorded = recordedOutcome(draftOf(state, null, state.retained), op, now, history);
  const intent = blockingIntent(state, op, now, history);
  return recorded ?? (intent && { kind: 'blocked', intent });
}

/** Whether the state fails the lock's check or refuses its increment. The state must not have expired. */
export function isLockRefused(state: State, lock: Lock): boolean {
  return (
    !conditionHolds(state, lock) || (isAddition(lock.write) && typeof addToStoredValue(state, lock.write) === 'string')
  );
}

/**
 * Returns the outcome of an operation that leaves the state as it is, or undefined if the operation must be applied.
 */
function outcomeWithoutChange(
  draft: StateDraft,
  op: Operation,
  now: Micros,
  history: OutcomeLookup | undefined,
): Outcome | undefined {
  const { mutation } = op;
  const { intent } = draft;
  if (mutation.kind === 'release') return undefined;
  if (mutation.kind === 'lock')
    return intent === null || sameAttempt(intent.attempt, mutation.attempt) ? undefined : { kind: 'blocked', intent };
  const known = recordedOutcome(draft, op, now, history) ?? supersededOutcome(draft, op, now);
  if (known !== undefined) return known;
  if (intent !== null) return { kind: 'blocked', intent };
  return isTentative(mutation) && !conditionHolds(draft, mutation) ? { kind: 'conflict' } : undefined;
}

function recordedOutcome(
  draft: StateDraft,
  op: Operation,
  now: Micros,
  history: OutcomeLookup | undefined,
): Outcome | undefined {
  const entry = draft.window.find(op.id);
  if (entry !== undefined)
    return replayOf(op, entry, op.mutation.kind === 'put' ? undefined : draft.window.counterOf(entry));
  if (op.id.time > draft.windowFloor) return undefined;
  if (!isCoveredBy(history, op)) return outcomeBeforeWindow(draft, op, floorForNewId(draft, now));
  const earlier = history.find(op.id);
  return earlier && replayOf(op, earlier, earlier.counter);
}

/**
 * Whether the history decides the operation. Rule 20g relies on the window's floor being final for a write with an
 * idempotency key, and only the window can show that an LWW write is superseded.
 */
export function isCoveredBy(history: OutcomeLookup | undefined, op: Operation): history is OutcomeLookup {
  return history !== undefined && op.id.time > history.floor && op.retention === undefined && op.form !== 'lww';
}

/**
 * Returns the time that a new operation ID must exceed. If the floor is ahead of the clocks, that is the time of the
 * newest operation, because an ID just above the floor would be the next to leave the window (rule 30f).
 */
export function floorForNewId({ window, windowFloor }: Pick<State, 'window' | 'windowFloor'>, now: Micros): Micros {
  return windowFloor > now + CLOCK_BOUND_MS * 1_000 ? Math.max(windowFloor, window.latest) : windowFloor;
}

/**
 * Returns the outcome of an operation that is older than the deduplication window: its retained outcome if there is
 * one, otherwise `too-old` (rule 20g).
 */
function outcomeBeforeWindow({ retained }: StateDraft, op: Operation, floor: Micros): Outcome {
  if (retained === null || op.retention === undefined) return { kind: 'too-old', floor };
  const kept = retained.find(op.id);
  if (kept !== undefined) return replayOf(op, kept, kept.counter);
  return op.id.time > retained.floor ? { kind: 'too-old', floor, isRenewable: true } : { kind: 'too-old', floor };
}

function replayOf(op: Operation, entry: WindowEntry, counter: CounterResult | undefined): Outcome {
  if (entry.fingerprint !== op.fingerprint && !isOutcomeLookup(op.mutation)) return { kind: 'op-mismatch' };
  const { applied, version, existed, afterLww } = entry;
  const outcome: DecidedOutcome = {
    kind: applied ? 'applied' : 'mismatch',
    version,
    existed,
    afterLww,
    replayed: true,
  };
  return counter === undefined ? outcome : { ...outcome, counter };
}

/** Adds the operation's outcome to the key's retained outcomes, which outlast the deduplication window (rule 20f). */
function retainOutcome(draft: StateDraft, op: Operation, outcome: DecidedOutcome, now: Micros): void {
  const entry = Object.assign(entryOf(op, outcome), op.retention!);
  draft.retained &&= draft.retained.with(entry, now);
}

/**
 * Whether a last-writer-wins write must be skipped, because it would undo a later operation (rule 33b). A time beyond
 * the maximum clock skew comes from a wrong clock, and would block such writes until it has come.
 */
export function isSuperseded({ window }: Pick<State, 'window'>, { form, id }: Operation, now: Micros): boolean {
  return form === 'lww' && window.hasAppliedAfter(id, now + CLOCK_BOUND_MS * 1_000);
}

function supersededOutcome(draft: StateDraft, op: Operation, now: Micros): Outcome | undefined {
  if (!isSuperseded(draft, op, now)) return undefined;
  return {
    kind: 'applied',
    version: versionOf(op.id, 0),
    existed: false,
    afterLww: false,
    replayed: false,
    superseded: true,
  };
}

function applyOne(draft: StateDraft, op: Operation, version: Version, context: ApplyContext): Outcome {
  if (op.mutation.kind === 'lock') return applyLock(draft, op.mutation, version, context);
  if (op.mutation.kind === 'release') return applyRelease(draft, op, op.mutation, version, context);
  expire(draft, version, context);
  if (op.mutation.kind === 'increment') return applyIncrement(draft, op, op.mutation, version, context);
  const existed = draft.value !== null;
  const applied = conditionHolds(draft, op.mutation);
  const afterLww = draft.lww;
  if (applied) {
    const { mutation } = op;
    draft.value = mutation.kind === 'put' ? mutation.value : null;
    draft.encoding = mutation.kind === 'put' ? mutation.encoding : 'bytes';
    if (!keepsExpiry(op.mutation)) draft.expiresAt = expiryOf(op);
    draft.version = version;
    draft.lww = false;
  }
  recordInWindow(draft, op, { applied, existed, afterLww }, context);
  return { kind: applied ? 'applied' : 'mismatch', version: draft.version, existed, afterLww, replayed: false };
}

/** Rule 15: a mutation that finds the value expired writes the tombstone too, also when its own condition fails. */
function expire(draft: StateDraft, version: Version, { now, postponesExpiry }: ApplyContext): void {
  if (draft.value === null || draft.expiresAt === 0 || draft.expiresAt > now || postponesExpiry === true) return;
  draft.value = null;
  draft.expiresAt = 0;
  draft.version = version;
}

/**
 * Locks the key for a transaction attempt if the lock's check holds (rule T1). The key must be unlocked, or locked by
 * the same attempt.
 */
function applyLock(draft: StateDraft, lock: Lock, stamp: Version, context: ApplyContext): Outcome {
  const { attempt, holdMs } = lock;
  let failure: CounterFailure | undefined;
  if (draft.intent === null) {
    expire(draft, stamp, context);
    const recoverAt = Math.floor(context.now) + INTENT_LIFETIME_MS * 1_000;
    if (conditionHolds(draft, lock)) {
      const write = lock.write && pendingWriteOf(draft, lock.write);
      if (typeof write === 'string') failure = write;
      else draft.intent = { attempt, holdMs, recoverAt, stamp, write };
    }
  }
  const { intent, lww: afterLww } = draft;
  const version = intent === null || lock.write === null ? draft.version : intent.stamp;
  const kind = intent === null ? 'mismatch' : 'applied';
  const outcome: DecidedOutcome = {
    kind,
    version,
    existed: draft.value !== null,
    afterLww,
    replayed: false,
    keepsValue: true,
  };
  return isAddition(lock.write) ? { ...outcome, counter: failure ?? pendingSum(intent?.write) } : outcome;
}

function pendingWriteOf(draft: StateDraft, write: LockWrite): PendingWrite | CounterFailure {
  const existed = draft.value !== null;
  if (!isAddition(write))
    return write.expiresAt === KEEP_EXPIRY ? { ...write, expiresAt: existed ? draft.expiresAt : 0 } : write;
  const result = addToStoredValue(draft, write);
  if (typeof result === 'string') return result;
  return { ...result.stored, expiresAt: existed ? draft.expiresAt : write.expiresAt };
}

function pendingSum(write: PendingWrite | null | undefined): number | undefined {
  return write?.value == null ? undefined : decodeInteger({ value: write.value, encoding: write.encoding })?.integer;
}

/**
 * Removes a transaction attempt's lock from the key. Applies the pending write if the release carries that lock's stamp
 * (rule T2).
 */
function applyRelease(
  draft: StateDraft,
  op: Operation,
  release: Release,
  version: Version,
  context: ApplyContext,
): Outcome {
  const { intent, lww: afterLww } = draft;
  const existed = draft.value !== null;
  const isHeld = intent !== null && sameAttempt(intent.attempt, release.attempt);
  if (isHeld) draft.intent = null;
  const write = isHeld && release.stamp !== null && sameVersion(release.stamp, intent.stamp) ? intent.write : null;
  if (write === null)
    return { kind: 'applied', version: draft.version, existed, afterLww, replayed: false, keepsValue: true };
  draft.value = write.value;
  draft.encoding = write.value === null ? 'bytes' : write.encoding;
  draft.expiresAt = write.value === null ? 0 : write.expiresAt;
  draft.version = version;
  draft.lww = false;
  recordInWindow(draft, op, { applied: true, existed, afterLww }, context);
  return { kind: 'applied', version, existed, afterLww, replayed: false };
}

function applyIncrement(
  draft: StateDraft,
  op: Operation,
  increment: Increment,
  version: Version,
  context: ApplyContext,
): Outcome {
  const { lww: afterLww } = draft;
  const existed = draft.value !== null;
  const result = addToStoredValue(draft, increment);
  const applied = typeof result !== 'string';
  if (applied) {
    if (!existed) draft.expiresAt = expiryOf(op);
    Object.assign(draft, result.stored, { version, lww: false });
  }
  const counter = applied ? result.sum : result;
  const { id, fingerprint } = op;
  const entry = {
    opTime: id.time,
    opIncarnation: id.incarnation,
    fingerprint,
    applied,
    existed,
    afterLww,
    version: draft.version,
  };
  const appended = draft.window.appendIncrement(entry, counter, context.windowSize, context.now - context.lifetime);
  draft.window = appended.window;
  draft.windowFloor = Math.max(draft.windowFloor, appended.forgotten);
  return {
    kind: applied ? 'applied' : 'mismatch',
    counter,
    version: draft.version,
    existed,
    afterLww,
    replayed: false,
  };
}

function keepsExpiry(mutation: Mutation): boolean {
  return mutation.kind === 'put' && mutation.ttlMs === KEEP_EXPIRY;
}

function conditionHolds(draft: Pick<State, 'value' | 'version'>, { expect }: Mutation): boolean {
  if (expect === null) return true;
  if (expect === 'absent') return draft.value === null;
  return draft.value !== null && sameVersion(draft.version, expect);
}

function recordInWindow(
  draft: StateDraft,
  op: Operation,
  result: Pick<WindowEntry, 'applied' | 'existed' | 'afterLww'>,
  context: ApplyContext,
): void {
  const { id, fingerprint } = op;
  const { applied, existed, afterLww } = result;
  const { window, forgotten } = draft.window.append(
    { opTime: id.time, opIncarnation: id.incarnation, fingerprint, applied, existed, afterLww, version: draft.version },
    context.windowSize,
    context.now - context.lifetime,
  );
  draft.window = window;
  draft.windowFloor = Math.max(draft.windowFloor, forgotten);
}

/** Copies field by field: this runs for every write on every replica, and a spread is several times slower. */
function draftOf(base: State, owner: ProcessId | null, retained: RetainedOutcomes | null): StateDraft {
  return {
    version: base.version,
    value: base.value,
    encoding: base.encoding,
    expiresAt: base.expiresAt,
    owner,
    blind: base.blind,
    lww: base.lww,
    window: base.window,
    windowFloor: base.windowFloor,
    retained,
    intent: base.intent,
  };
}
