/** The keys' states during the serializability search. Every change can be undone. */
import { SeededRandom } from '../../measure/seeded-random.js';
import { valueAfter } from '../increments.js';
import { isRequired, mayMeet, versionId, type Condition, type KeyState, type Step } from './step.js';

/** Why a step cannot run now. */
export interface Obstacle {
  readonly state: KeyState;
  /** Undefined if the step is superseded, or would overwrite a version that another call has yet to observe. */
  readonly unmet?: Condition;
  /** True if the step is an asynchronous write that would undo a later write. */
  readonly isSuperseded?: true;
}

interface VersionUse {
  /** The number of remaining required steps that observe the version. */
  observers: number;
  hasWriter: boolean;
  /** True once the key has had the version. It can never get it again. */
  occurred: boolean;
}

const HASH_HALF_RANGE = 2 ** 26;
const HASH_RANGE = HASH_HALF_RANGE ** 2;
/** The version of a key that was never written, which no call can observe. */
const UNWRITTEN = '';

export class ModelStore {
  /** A Zobrist hash of the keys' states and the required steps that have run. */
  hash = 0;
  readonly #states = new Map<string, KeyState>();
  /** The latest start among the applied writes of each key. It follows from the applied steps, so it is not hashed. */
  readonly #latestWriteStarts = new Map<string, number>();
  readonly #versionUses = new Map<KeyState | Condition, VersionUse>();
  /** Caches the results of `#asObserved`, so that backtracking does not add states. */
  readonly #observedStateCache = new Map<Condition, readonly KeyState[]>();
  /** Caches the states that each increment has produced, so that backtracking does not create duplicates. */
  readonly #incrementStateCache = new Map<KeyState, Map<string, KeyState>>();
  readonly #hashCodes = new Map<KeyState | Step | string, number>();
  readonly #random = new SeededRandom(1);

  constructor(
    steps: readonly Step[],
    private readonly undoLog: (() => void)[],
  ) {
    const uses = new Map<string, VersionUse>();
    const register = (part: KeyState | Condition): VersionUse | undefined => {
      const [{ key }, id] = [part, versionId(part)];
      if (!this.#states.has(key)) this.#states.set(key, { key, value: null, version: UNWRITTEN });
      if (id === undefined) return undefined;
      const use = uses.get(id) ?? { observers: 0, hasWriter: false, occurred: false };
      uses.set(id, use);
      this.#versionUses.set(part, use);
      return use;
    };
    for (const step of steps) {
      for (const use of step.writes.map(register)) if (use) use.hasWriter = true;
      for (const use of step.conditions.map(register)) if (use && isRequired(step)) use.observers += 1;
    }
  }

  obstacleTo(step: Step): Obstacle | undefined {
    if (this.#isSuperseded(step)) return { state: this.#stateOf(step.writes[0]!), isSuperseded: true };
    const unmet = step.conditions.find((condition) => !this.meets(this.#stateOf(condition), condition));
    if (unmet !== undefined) return { state: this.#stateOf(unmet), unmet };
    for (const write of step.writes) {
      const own = step.conditions.find(({ key, version }) => key === write.key && version !== undefined);
      const state = own === undefined ? this.#stateOf(write) : this.#asObserved(own);
      if ((this.#versionUses.get(state)?.observers ?? 0) > (own !== undefined && isRequired(step) ? 1 : 0))
        return { state };
    }
    return undefined;
  }

  meets(state: KeyState, condition: Condition): boolean {
    if (!mayMeet(state, condition)) return false;
    const use = state.version === undefined ? this.#versionUses.get(condition) : undefined;
    if (use === undefined) return true;
    return !use.hasWriter && !use.occurred && (state.value === null || condition.version !== condition.notVersion);
  }

  /** Whether the step can run now without writing a key or deciding which version it has. */
  isPlainRead({ conditions, writes }: Step): boolean {
    return (
      writes.length === 0 && conditions.every((one) => !this.#assignsVersion(one) && mayMeet(this.#stateOf(one), one))
    );
  }

  /** Whether the step is superseded, or needs a version that has been overwritten. */
  isObsolete(step: Step): boolean {
    return (
      this.#isSuperseded(step) ||
      step.conditions.some(
        (one) => this.#versionUses.get(one)?.occurred === true && this.#stateOf(one).version !== one.version,
      )
    );
  }

  apply(step: Step): void {
    const { hash } = this;
    for (const condition of step.conditions)
      if (this.#assignsVersion(condition)) this.#set(this.#asObserved(condition));
    for (const write of step.writes) this.#set(this.#stateAfterWrite(write));
    if (step.repeats !== true) for (const { key } of step.writes) this.#noteWriteStart(key, step.start);
    const observed = isRequired(step) ? step.conditions.flatMap((one) => this.#versionUses.get(one) ?? []) : [];
    for (const use of observed) use.observers -= 1;
    if (isRequired(step)) this.#addToHash(this.#hashCodeOf(step));
    this.undoLog.push(() => {
      this.hash = hash;
      for (const use of observed) use.observers += 1;
    });
  }

  #isSuperseded({ supersededFrom, writes }: Step): boolean {
    return supersededFrom !== undefined && (this.#latestWriteStarts.get(writes[0]!.key) ?? -1) >= supersededFrom;
  }

  #noteWriteStart(key: string, start: number): void {
    const before = this.#latestWriteStarts.get(key) ?? -1;
    this.#latestWriteStarts.set(key, Math.max(before, start));
    this.undoLog.push(() => this.#latestWriteStarts.set(key, before));
  }

  #stateOf({ key }: KeyState | Condition): KeyState {
    return this.#states.get(key)!;
  }

  #assignsVersion(condition: Condition): boolean {
    return condition.version !== undefined && this.#stateOf(condition).version === undefined;
  }

  /** Returns the key's state with the version that the condition names. */
  #asObserved(condition: Condition): KeyState {
    const state = this.#stateOf(condition);
    if (state.version !== undefined) return state;
    const known = this.#observedStateCache.get(condition) ?? [];
    const same = known.find(({ value, expires }) => value === state.value && expires === state.expires);
    if (same !== undefined) return same;
    const observed = { ...state, version: condition.version };
    this.#observedStateCache.set(condition, [...known, observed]);
    this.#versionUses.set(observed, this.#versionUses.get(condition)!);
    return observed;
  }

  /** Returns the state that a write produces now. An increment keeps the expiry of an existing value. */
  #stateAfterWrite(write: KeyState): KeyState {
    const { increment } = write;
    if (increment === undefined) return write;
    const before = this.#stateOf(write);
    const value = valueAfter(before.value, increment);
    const expires = (before.value === null ? write : before).expires === true;
    const known = this.#incrementStateCache.get(write) ?? new Map<string, KeyState>();
    const name = `${expires} ${value}`;
    const state = known.get(name) ?? {
      ...write,
      value,
      expires,
      increment: value === undefined ? increment : undefined,
    };
    this.#incrementStateCache.set(write, known.set(name, state));
    const use = this.#versionUses.get(write);
    if (use) this.#versionUses.set(state, use);
    return state;
  }

  #set(state: KeyState): void {
    const [before, use] = [this.#stateOf(state), this.#versionUses.get(state)];
    const occurred = use?.occurred ?? false;
    this.#addToHash(HASH_RANGE - this.#hashCodeOf(before));
    this.#addToHash(this.#hashCodeOf(state));
    this.#states.set(state.key, state);
    if (use) use.occurred = true;
    this.undoLog.push(() => {
      this.#states.set(state.key, before);
      if (use) use.occurred = occurred;
    });
  }

  #addToHash(code: number): void {
    this.hash = (this.hash + code) % HASH_RANGE;
  }

  /** Returns the random Zobrist hash code of a key state or a step. Equivalent states get the same code. */
  #hashCodeOf(part: KeyState | Step | string): number {
    let code = this.#hashCodes.get(part);
    if (code !== undefined) return code;
    if (typeof part === 'object' && 'key' in part)
      code = this.#hashCodeOf(JSON.stringify(part.isUnread === true ? { ...part, value: '' } : part));
    else code = this.#random.below(HASH_HALF_RANGE) * HASH_HALF_RANGE + this.#random.below(HASH_HALF_RANGE);
    this.#hashCodes.set(part, code);
    return code;
  }
}
