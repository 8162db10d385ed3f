/** Pure functions that apply operations to a key's state (docs/protocol.md rules 6b, 7b, 7c and 13). */
import type { Ballot, Micros, ProcessId } from './ballot.js';
import { expiryOf, isLookUp, KEEP_EXPIRY, type Mutation, type Operation } from './operation.js';
import { State, type StateFields } from './state.js';
import { OpWindow, type WindowEntry } from './op-window.js';
import { sameVersion, versionOf, type Version } from './version.js';

export type Outcome =
  | {
      /** `mismatch` means that the condition failed; `version` is then the key's current version. */
      readonly kind: 'applied' | 'mismatch';
      readonly version: Version;
      /** Whether the key had a value before. */
      readonly existed: boolean;
      /** True if the previous value came from an LWW write, which caps the guarantee at `quorum` (rule 12). */
      readonly weak: boolean;
      /** True if this is an earlier attempt's outcome, found in the operation window. */
      readonly replayed: boolean;
      /** True for an LWW write that was skipped because a later operation was already applied. */
      readonly superseded?: boolean;
    }
  /** The operation id was already used with a different payload. */
  | { readonly kind: 'op-mismatch' }
  /** The operation predates the window, so it is unknown whether it was already applied. */
  | { readonly kind: 'too-old'; readonly floor: Micros };

/** The outcome of an operation that was applied or whose condition failed. */
export type Decided = Extract<Outcome, { readonly kind: 'applied' | 'mismatch' }>;

export interface ApplyContext {
  /** The ballot the new state will be proposed under. */
  readonly ballot: Ballot;
  /** The key's owner in the new state. */
  readonly owner: ProcessId | null;
  /** The coordinator's clock: decides expiry and the age of window entries. */
  readonly now: Micros;
  /** The maximum number of entries in the operation window. */
  readonly windowSize: number;
  readonly lifetime: Micros;
}

interface Applied {
  /** The state to propose; the same object as `base` if nothing changed. */
  readonly state: State;
  /** One for each operation, in order. */
  readonly outcomes: readonly Outcome[];
}

type Draft = { -readonly [Field in keyof StateFields]: StateFields[Field] };

/** Applies operations in order. An operation already in the window returns its recorded outcome instead. */
export function applyOperations(base: State, operations: readonly Operation[], context: ApplyContext): Applied {
  const draft = draftOf(base, context.owner);
  const outcomes = new Array<Outcome>(operations.length);
  let changed = false;
  for (let index = 0; index < operations.length; index += 1) {
    const op = operations[index]!;
    const known = recall(draft, op) ?? overtaken(draft, op, context.now);
    changed ||= known === undefined;
    // An LWW write keeps the same version even if it falls back to the slow path.
    const version = op.form === 'latency' ? versionOf(op.id, 0) : versionOf(context.ballot, index);
    outcomes[index] = known ?? applyOne(draft, op, version, context);
  }
  return { state: changed ? new State(draft) : base, outcomes };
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
      weak: true,
      version,
    },
    1,
    0,
  );
  return new State({
    version,
    value: op.mutation.kind === 'put' ? op.mutation.value : null,
    encoding: op.mutation.kind === 'put' ? op.mutation.encoding : 'bytes',
    expiresAt: expiryOf(op),
    owner: null,
    blind: true,
    weak: true,
    window,
    windowFloor: op.id.time,
  });
}

function recall(draft: Draft, op: Operation): Outcome | undefined {
  const entry = draft.window.find(op.id);
  if (entry !== undefined) {
    if (entry.fingerprint !== op.fingerprint && !isLookUp(op.mutation)) return { kind: 'op-mismatch' };
    const { applied, version, existed, weak } = entry;
    return { kind: applied ? 'applied' : 'mismatch', version, existed, weak, replayed: true };
  }
  return op.id.time <= draft.windowFloor ? { kind: 'too-old', floor: draft.windowFloor } : undefined;
}

/**
 * Returns a superseded outcome if a later operation has been applied. An acknowledged LWW write can be lost without a
 * trace in the window, and a delayed duplicate must not undo newer writes. A timestamp after `now` comes from a fast
 * clock, so it counts as later only within the same process.
 */
function overtaken({ window }: Draft, { form, id }: Operation, now: Micros): Outcome | undefined {
  if (form !== 'latency') return undefined;
  const isLater = ({ applied, opTime, opIncarnation }: WindowEntry): boolean =>
    applied && opTime > id.time && (opTime <= now || opIncarnation === id.incarnation);
  if (!window.entries().some(isLater)) return undefined;
  return { kind: 'applied', version: versionOf(id, 0), existed: false, weak: false, replayed: false, superseded: true };
}

function applyOne(draft: Draft, op: Operation, version: Version, context: ApplyContext): Outcome {
  // Rule 15: a mutation that finds the value expired writes the tombstone too, also when its own condition fails.
  if (draft.value !== null && draft.expiresAt > 0 && draft.expiresAt <= context.now) {
    draft.value = null;
    draft.expiresAt = 0;
    draft.version = version;
  }
  const existed = draft.value !== null;
  const applied = holds(draft, op.mutation);
  const weak = draft.weak;
  if (applied) {
    const { mutation } = op;
    draft.value = mutation.kind === 'put' ? mutation.value : null;
    draft.encoding = mutation.kind === 'put' ? mutation.encoding : 'bytes';
    if (!keepsExpiry(op.mutation)) draft.expiresAt = expiryOf(op);
    draft.version = version;
    draft.weak = false;
  }
  record(draft, op, { applied, existed, weak }, context);
  return { kind: applied ? 'applied' : 'mismatch', version: draft.version, existed, weak, replayed: false };
}

function keepsExpiry(mutation: Mutation): boolean {
  return mutation.kind === 'put' && mutation.ttlMs === KEEP_EXPIRY;
}

function holds(draft: Draft, { expect }: Mutation): boolean {
  if (expect === null) return true;
  if (expect === 'absent') return draft.value === null;
  return draft.value !== null && sameVersion(draft.version, expect);
}

function record(
  draft: Draft,
  op: Operation,
  result: Pick<WindowEntry, 'applied' | 'existed' | 'weak'>,
  context: ApplyContext,
): void {
  const { id, fingerprint } = op;
  const { applied, existed, weak } = result;
  const { window, forgotten } = draft.window.append(
    { opTime: id.time, opIncarnation: id.incarnation, fingerprint, applied, existed, weak, version: draft.version },
    context.windowSize,
    context.now - context.lifetime,
  );
  draft.window = window;
  draft.windowFloor = Math.max(draft.windowFloor, forgotten);
}

/** Copies field by field: this runs for every write on every replica, and a spread is several times slower. */
function draftOf(base: State, owner: ProcessId | null): Draft {
  return {
    version: base.version,
    value: base.value,
    encoding: base.encoding,
    expiresAt: base.expiresAt,
    owner,
    blind: base.blind,
    weak: base.weak,
    window: base.window,
    windowFloor: base.windowFloor,
  };
}
