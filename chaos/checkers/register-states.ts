/** Numbers the states of one key's register. A state is a version, or a value if the history has no versions. */
import { expectsAbsence, writtenValue, type Operation } from './operation.js';
import type { Call } from './call.js';
import { integerOf, isIncrement, type Increment, type Value } from './increments.js';
import type { VersionFacts } from './version-facts.js';

/** A precondition: the register state in which a call would produce its recorded result. */
export interface Precondition {
  readonly test: 'any' | 'is' | 'not' | 'absent' | 'present' | 'expiring';
  /** The operand of the `is` and `not` tests. */
  readonly state: number;
  /** If set, applying this increment to the register's value must also give the increment's recorded result. */
  readonly increment?: Increment;
}

/** The register at one point of a linearization. Only a key with increments tracks more than the state. */
export interface Register {
  readonly state: number;
  readonly value?: Value;
  readonly expires?: boolean;
}

/** The register state of a key that has never been written. */
export const INITIAL_ABSENT = 0;
/** Catch-all states for values and tombstones that no call refers to. */
export const OTHER_PRESENT = 1;
export const OTHER_ABSENT = 2;
/** A register state that no write produces. It is the precondition of calls whose result is impossible. */
export const IMPOSSIBLE_STATE = 3;

export const ALWAYS_SATISFIED: Precondition = { test: 'any', state: -1 };
export const MUST_BE_ABSENT: Precondition = { test: 'absent', state: -1 };
export const MUST_BE_PRESENT: Precondition = { test: 'present', state: -1 };
export const MUST_HAVE_TTL: Precondition = { test: 'expiring', state: -1 };
export const NEVER_SATISFIED: Precondition = { test: 'is', state: IMPOSSIBLE_STATE };

export class StateTable {
  /** For each register state, the number of linearizable calls whose result is possible only in that state. */
  readonly demand: number[] = [0, 0, 0, 0];
  /** For each state, the number of calls known to write it. */
  readonly writers: number[] = [0, 0, 0, 0];
  readonly #absent: boolean[] = [true, false, true, false];
  readonly #values: (string | undefined)[] = [undefined, undefined, undefined, undefined];
  readonly #hasMismatchedValue: boolean[] = [false, false, false, true];
  readonly #referencedStates = new Set<number>();
  readonly #stateByName = new Map<string, number>();
  /** Versions that were observed in the history, but that no recorded write reported creating. */
  readonly #versionsWithoutWriter: { readonly state: number; readonly writer: string | undefined }[] = [];
  /** True if each tombstone that was read gets its own state, because exactly one delete must have written it. */
  readonly #hasStatePerTombstone: boolean;
  /** True if an increment without a recorded sum can write any integer again, in a history without versions. */
  #repeatsIntegers = false;

  /** @param hasExpiry - whether any write has a TTL, in which case the key can become absent without a delete */
  constructor(
    private readonly facts: VersionFacts,
    readonly versioned: boolean,
    readonly hasExpiry: boolean,
    readonly hasIncrements: boolean,
  ) {
    this.#hasStatePerTombstone = versioned && !hasExpiry;
  }

  get size(): number {
    return this.#absent.length;
  }

  isAbsent(state: number): boolean {
    return this.#absent[state]!;
  }

  valueOf(state: number): Value {
    return this.#absent[state]! ? null : this.#values[state];
  }

  /**
   * Returns whether `state` is the catch-all OTHER_PRESENT although some call refers to `value`, which therefore has
   * its own state.
   */
  hides(state: number, value: Value): boolean {
    return state === OTHER_PRESENT && !this.versioned && typeof value === 'string' && this.#isValueReferenced(value);
  }

  /** Returns whether the state can occur at most once, so that all reads of it must precede the next write. */
  isUnique(state: number, initial: number): boolean {
    if (state <= OTHER_ABSENT || (this.#repeatsIntegers && integerOf(this.#values[state]) !== undefined)) return false;
    return this.writers[state]! <= (state === initial && !this.versioned ? 0 : 1);
  }

  /** Returns whether the state is a version that was read with a different value than was written. */
  isForged(state: number): boolean {
    return this.#hasMismatchedValue[state]!;
  }

  refer(state: number): void {
    this.#referencedStates.add(state);
  }

  /** Returns the state of a version, or undefined if no call wrote or read it. */
  find(version: string): number | undefined {
    const value = this.facts.values.get(version);
    if (!this.versioned) return typeof value === 'string' ? this.#stateOfValue(value) : undefined;
    const isShown = typeof value === 'string' || (value === null && this.#hasStatePerTombstone);
    return isShown ? this.#stateOfVersion(version) : this.#stateByName.get(version);
  }

  /** Registers a version that appears in the history only as the expected version of a successful conditional write. */
  addMet(version: string, isTombstone: boolean): void {
    if (!this.versioned || this.#stateByName.has(version)) return;
    const state = this.#stateOfVersion(version);
    this.#absent[state] = isTombstone;
  }

  addWriter({ operation }: Call): void {
    const value = writtenValue(operation);
    if (this.versioned) {
      if (operation.version === undefined) return;
      const shown = value === undefined ? (this.facts.values.get(operation.version) ?? undefined) : value;
      const state = this.#stateByName.get(operation.version) ?? this.#add(operation.version, shown);
      this.writers[state]! += 1;
    } else if (typeof value === 'string') {
      this.writers[this.#stateOfValue(value)]! += 1;
    } else if (isIncrement(operation)) {
      this.#repeatsIntegers = true;
    }
  }

  /** Returns the state that a mutation wrote, if known. */
  writtenBy({ operation }: Call): number | undefined {
    if (this.versioned) return operation.version === undefined ? undefined : this.#stateByName.get(operation.version);
    const value = writtenValue(operation);
    return typeof value === 'string' ? this.#stateOfValue(value) : undefined;
  }

  needOfRead({ value, version }: Operation): Precondition {
    if (value === null) {
      const tombstone = version === undefined || !this.versioned ? undefined : this.find(version);
      return tombstone === undefined
        ? MUST_BE_ABSENT
        : this.isAbsent(tombstone)
          ? { test: 'is', state: tombstone }
          : NEVER_SATISFIED;
    }
    if (!this.versioned)
      return value === undefined ? ALWAYS_SATISFIED : { test: 'is', state: this.#stateOfValue(value) };
    const state = this.#stateOfVersion(version!);
    const written = this.#values[state];
    if (this.isAbsent(state) || (written !== undefined && value !== undefined && written !== value)) {
      return { test: 'is', state: this.#stateOfMismatchedRead(version!, value) };
    }
    return { test: 'is', state };
  }

  /** Returns the precondition under which a conditional write succeeds. */
  needOfCondition(operation: Operation): Precondition {
    const { expect, expectValue } = operation;
    if (expectsAbsence(operation)) return MUST_BE_ABSENT;
    if (typeof expectValue === 'string') return { test: 'is', state: this.#stateOfValue(expectValue) };
    if (expect === undefined) return ALWAYS_SATISFIED;
    const state = this.find(expect);
    if (state !== undefined) return { test: 'is', state };
    return this.facts.values.get(expect) === null ? MUST_BE_ABSENT : ALWAYS_SATISFIED;
  }

  /**
   * Returns the register states that a write with an uncertain outcome may have produced and that some call depends on.
   */
  targetsOf(call: Call, others: readonly number[]): number[] {
    const { operation } = call;
    const value = writtenValue(operation);
    const other = value === null ? OTHER_ABSENT : OTHER_PRESENT;
    const nameless = others.includes(other) ? [other] : [];
    const known = this.writtenBy(call);
    if (known !== undefined) return this.#referencedStates.has(known) ? [known] : nameless;
    if (!this.versioned)
      return value === undefined
        ? [...[...this.#referencedStates].filter((state) => state > IMPOSSIBLE_STATE), ...nameless]
        : nameless;
    const candidates = this.#versionsWithoutWriter.filter(({ state, writer }) => {
      if (this.#absent[state] !== (value === null)) return false;
      if (writer !== undefined && operation.op !== undefined) return writer === operation.op;
      const seen = this.#values[state];
      return seen === undefined || value === undefined || seen === value;
    });
    return [...candidates.map(({ state }) => state), ...nameless];
  }

  #isValueReferenced(value: string): boolean {
    return this.#referencedStates.has(this.#stateByName.get(value) ?? -1);
  }

  #stateOfValue(value: string): number {
    return this.#stateByName.get(value) ?? this.#add(value, value);
  }

  #stateOfVersion(version: string): number {
    const known = this.#stateByName.get(version);
    if (known !== undefined) return known;
    const state = this.#add(version, this.facts.values.get(version));
    this.#versionsWithoutWriter.push({ state, writer: this.facts.writers.get(version) });
    return state;
  }

  #stateOfMismatchedRead(version: string, value: string | undefined): number {
    const name = JSON.stringify([version, value]);
    const known = this.#stateByName.get(name);
    if (known !== undefined) return known;
    const state = this.#add(name, value);
    this.#hasMismatchedValue[state] = true;
    return state;
  }

  #add(name: string, value: string | null | undefined): number {
    const state = this.#absent.length;
    this.#stateByName.set(name, state);
    this.#absent.push(value === null);
    this.#values.push(value ?? undefined);
    this.#hasMismatchedValue.push(false);
    this.demand.push(0);
    this.writers.push(0);
    return state;
  }
}
