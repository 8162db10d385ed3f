/**
 * Searches for an order of one key's calls that is legal for a register and respects real time.
 *
 * The algorithm is Wing and Gong's ("Testing and verifying concurrent objects", 1993) with Lowe's improvements
 * ("Testing for linearizability", 2017), as in Knossos and Porcupine: a depth-first search over a linked list of calls
 * that visits each configuration (linearized calls, register state) once. Additional optimizations:
 * - Reads that match the current state are linearized immediately, which is safe because they change nothing.
 * - A state that can occur only once is not left while a remaining call needs it.
 * - An optional call is applied only if the next call depends on it.
 * - The order that versions suggest is tried first (version-zones.ts).
 */
import { firstIndexWhere } from './binary-search.js';
import { counterChoices } from './counter-choices.js';
import { READ_ONLY, registerAfter, satisfies, type Pool, type RegisterModel, type Step } from './register-model.js';
import type { Precondition, Register } from './register-states.js';
import type { Outcome } from './verdict.js';
import { OptionalCallIndex } from './optional-call-index.js';

export interface SearchResult {
  readonly outcome: Outcome;
  /** Number of search states visited, weighted by their memory use. */
  readonly visited: number;
}

/** Makes the search budget limit memory too: storing this many counters costs as much as visiting one search state. */
const COUNTS_OF_ONE_CONFIGURATION = 256;

/** Sorts after every position in a history. */
const AFTER_ALL_CALLS = 2 ** 32;

type Choice = { readonly order: number; readonly next: Register } & (
  | { readonly step: number }
  | { readonly step: undefined; readonly pool: number }
);

interface Frame {
  readonly mark: number;
  readonly held: Register;
  readonly before: Register | undefined;
  readonly ended: number;
  readonly choices: readonly Choice[];
  next: number;
}

/**
 * Searches for a linearization, trying register states with the lowest `order` value first. Returns `undecided` after
 * visiting `budget` search states.
 */
export function searchLinearization(
  model: RegisterModel,
  initial: number,
  order: Float64Array,
  budget: number,
): SearchResult {
  return new LinearizationSearch(model, initial, order).run(budget);
}

class LinearizationSearch {
  readonly #count: number;
  /** Circular linked list of the remaining calls, sorted by start. The last index is the sentinel. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #done: Uint8Array;
  readonly #byEnd: readonly number[];
  readonly #unique: readonly boolean[];
  readonly #demand: number[];
  /**
   * For each pool (a group of interchangeable writes that may or may not have applied), how many the search has
   * applied.
   */
  readonly #used: number[];
  /**
   * Indexes of the pools (groups of interchangeable uncertain writes) whose number of applied writes must be stored
   * with each visited search state, because the rest of that state does not imply it.
   */
  readonly #counted: readonly number[];
  readonly #wanted: OptionalCallIndex;
  /**
   * For each visited search state, how many uncertain writes of each kind had been used to reach it. Reaching the state
   * again with at least as many used offers no new options, so that branch is pruned.
   */
  readonly #visited = new Map<string, (readonly number[])[]>();
  #visits = 0;
  /** How much of the search budget each visited state uses. States that need more memory cost more. */
  readonly #weight: number;
  readonly #frames: Frame[] = [];
  /** Undo log for backtracking. An entry is an index into `model.steps`, or `-1 - index` for one into `model.pools`. */
  readonly #trail: number[] = [];
  #held: Register;
  /** If the last linearized call was a write with an uncertain outcome, the register before it. */
  #before: Register | undefined;
  /** Index in `#byEnd` of the first call that is not yet linearized. */
  #ended = 0;
  #remaining: number;

  constructor(
    private readonly model: RegisterModel,
    initial: number,
    private readonly order: Float64Array,
  ) {
    const { steps, pools, table } = model;
    const count = steps.length;
    this.#wanted = new OptionalCallIndex(model);
    this.#count = count;
    this.#remaining = count;
    this.#held = {
      state: initial,
      value: table.valueOf(initial),
      expires: table.hasExpiry && !table.isAbsent(initial),
    };
    this.#next = Int32Array.from({ length: count + 1 }, (_, i) => (i === count ? 0 : i + 1));
    this.#previous = Int32Array.from({ length: count + 1 }, (_, i) => (i === 0 ? count : i - 1));
    this.#done = new Uint8Array(count);
    this.#byEnd = steps.map((_, i) => i).sort((a, b) => steps[a]!.call.end - steps[b]!.call.end);
    this.#unique = Array.from({ length: table.size }, (_, state) => table.isUnique(state, initial));
    this.#demand = [...table.demand];
    this.#used = pools.map(() => 0);
    this.#counted = pools.map((_, i) => i).filter((i) => !this.#isImplied(pools[i]!));
    this.#weight = 1 + this.#counted.length / COUNTS_OF_ONE_CONFIGURATION;
  }

  run(budget: number): SearchResult {
    for (;;) {
      this.#takeReads();
      if (this.#remaining === 0) return { outcome: 'valid', visited: this.#visits };
      if (this.#visits >= budget) return { outcome: 'undecided', visited: this.#visits };
      const open = this.#open();
      if (this.#isNew(open)) this.#pushFrame(open);
      if (!this.#takeChoice()) return { outcome: 'invalid', visited: this.#visits };
    }
  }

  /**
   * Returns whether the search can tell without a counter if this group of uncertain writes was applied. That holds for
   * a single write of a unique value that other calls observe: it was applied if that value is current or all of those
   * calls are linearized.
   */
  #isImplied({ targets, starts }: Pool): boolean {
    return targets.length === 1 && starts.length === 1 && this.#unique[targets[0]!]! && this.#demand[targets[0]!]! > 0;
  }

  /** Returns the earliest end of a remaining call. Only calls that start before it can be linearized next. */
  #horizon(): number {
    while (this.#ended < this.#count && this.#done[this.#byEnd[this.#ended]!] === 1) this.#ended += 1;
    return this.#ended === this.#count ? Infinity : this.model.steps[this.#byEnd[this.#ended]!]!.call.end;
  }

  #takeReads(): void {
    const { steps } = this.model;
    let reached = -Infinity;
    for (let horizon = this.#horizon(); horizon > reached && this.#remaining > 0; horizon = this.#horizon()) {
      reached = horizon;
      for (let i = this.#next[this.#count]!; i !== this.#count && steps[i]!.call.start < horizon; i = this.#next[i]!) {
        const { need, target } = steps[i]!;
        if (target !== READ_ONLY || !this.#satisfied(need)) continue;
        this.#take(i);
        this.#before = undefined;
      }
    }
  }

  #satisfied(need: Precondition, held = this.#held): boolean {
    return satisfies(this.model.table, held, need);
  }

  #take(step: number): void {
    const { need } = this.model.steps[step]!;
    const next = this.#next[step]!;
    const previous = this.#previous[step]!;
    this.#next[previous] = next;
    this.#previous[next] = previous;
    this.#done[step] = 1;
    if (need.test === 'is') this.#demand[need.state]! -= 1;
    this.#remaining -= 1;
    this.#trail.push(step);
  }

  #undoTo(frame: Frame): void {
    while (this.#trail.length > frame.mark) {
      const step = this.#trail.pop()!;
      if (step < 0) {
        this.#used[-1 - step]! -= 1;
        continue;
      }
      const { need } = this.model.steps[step]!;
      this.#next[this.#previous[step]!] = step;
      this.#previous[this.#next[step]!] = step;
      this.#done[step] = 0;
      if (need.test === 'is') this.#demand[need.state]! += 1;
      this.#remaining += 1;
    }
    this.#held = frame.held;
    this.#before = frame.before;
    this.#ended = frame.ended;
  }

  #isNew(open: readonly number[]): boolean {
    // Build the key for the visited set. The calls that could come next determine which calls are already linearized.
    const name = `${this.#ended} ${this.#nameOf(this.#held)} ${this.#nameOf(this.#before)} ${open.join(' ')}`;
    const used = this.#counted.map((pool) => this.#used[pool]!);
    const visits = this.#visited.get(name);
    if (visits?.some((before) => before.every((count, i) => count <= used[i]!)) === true) return false;
    if (visits === undefined) this.#visited.set(name, [used]);
    else visits.push(used);
    this.#visits += this.#weight;
    return true;
  }

  #nameOf(register: Register | undefined): string | number | undefined {
    return this.model.table.hasIncrements ? JSON.stringify(register) : register?.state;
  }

  /** Returns the calls that can be linearized next, sorted by start. */
  #open(): number[] {
    const { steps } = this.model;
    const horizon = this.#horizon();
    const open: number[] = [];
    for (let i = this.#next[this.#count]!; i !== this.#count && steps[i]!.call.start < horizon; i = this.#next[i]!)
      open.push(i);
    return open;
  }

  #pushFrame(open: readonly number[]): void {
    const steps = open.map((step) => this.model.steps[step]!);
    const waiting = steps.filter(({ need }) => !this.#satisfied(need));
    const optional = this.model.table.hasIncrements ? this.#counterChoices(steps) : this.#poolChoices(waiting);
    const choices: Choice[] = [...this.#stepChoices(open, waiting), ...optional];
    choices.sort((a, b) => a.order - b.order);
    this.#frames.push({
      mark: this.#trail.length,
      held: this.#held,
      before: this.#before,
      ended: this.#ended,
      choices,
      next: 0,
    });
  }

  /**
   * Returns false if the search has just applied an uncertain write needlessly, because `need` already held before it.
   * An increment always depends on the write before it.
   */
  #uses(need: Precondition): boolean {
    return this.#before === undefined || need.increment !== undefined || !this.#satisfied(need, this.#before);
  }

  /**
   * Returns whether the register's value may be overwritten: not if a remaining call needs it and it cannot be
   * rewritten.
   */
  #mayLeave(need: Precondition, binding: boolean): boolean {
    const { state } = this.#held;
    if (!this.#unique[state]) return true;
    const own = binding && need.test === 'is' && need.state === state ? 1 : 0;
    return this.#demand[state] === own;
  }

  /** Returns whether an uncertain write may produce `target` now. A state that can occur only once must not return. */
  #mayApply(pool: number, target: number): boolean {
    const { need } = this.model.pools[pool]!;
    const hasOccurred = this.#unique[target]! && this.model.table.demand[target]! > 0 && this.#demand[target] === 0;
    return !hasOccurred && this.#mayLeave(need, false) && this.#uses(need);
  }

  #stepChoices(open: readonly number[], waiting: readonly Step[]): Choice[] {
    const choices: Choice[] = [];
    for (const step of open) {
      const { call, need, target, write } = this.model.steps[step]!;
      if (target === READ_ONLY || !this.#satisfied(need) || !this.#mayLeave(need, true) || !this.#uses(need)) continue;
      const next = registerAfter(this.model.table, this.#held, write, target);
      if (next !== undefined) choices.push({ step, next, order: Math.min(this.#sortKeyOf(target, waiting), call.end) });
    }
    return choices;
  }

  /**
   * Returns the sort key that decides how early the search tries a write of `target`. Uses the order inferred from
   * versions if there is one, or else the earliest end of a call that needs that value.
   */
  #sortKeyOf(target: number, waiting: readonly Step[]): number {
    if (this.order[target]! < Infinity) return this.order[target]!;
    const written = { state: target, value: this.model.table.valueOf(target) };
    return Math.min(...waiting.map(({ need, call }) => (this.#satisfied(need, written) ? call.end : Infinity)));
  }

  #poolChoices(waiting: readonly Step[]): Choice[] {
    const { pools } = this.model;
    const horizon = this.#horizon();
    const needs = waiting.map(({ need }) => need);
    return this.#wanted
      .choices(needs, {
        satisfied: (need) => this.#satisfied(need),
        usable: (pool) => (pools[pool]!.starts[this.#used[pool]!] ?? Infinity) < horizon,
      })
      .filter(({ pool, target }) => this.#mayApply(pool, target))
      .map(({ pool, target }) => ({
        pool,
        step: undefined,
        next: { state: target },
        order: this.#sortKeyOf(target, waiting),
      }));
  }

  /** A write that no call observed is tried last, and the one that comes nearest to a needed value first. */
  #counterChoices(open: readonly Step[]): Choice[] {
    const { pools, table } = this.model;
    const horizon = this.#horizon();
    // An increment that can run now may still need an earlier write, to inherit its TTL.
    const needs = open
      .map(({ need }) => need)
      .filter((need) => !this.#satisfied(need) || (table.hasExpiry && need.increment !== undefined));
    if (needs.length === 0) return [];
    const unused = pools.map(
      ({ starts }, pool) => firstIndexWhere(starts.length, (at) => starts[at]! >= horizon) - this.#used[pool]!,
    );
    return counterChoices(this.model, this.#held, needs, unused)
      .filter(({ pool, next }) => this.#mayApply(pool, next.state))
      .map(({ pool, next, distance }) => ({
        pool,
        step: undefined,
        next,
        order: Math.min(this.order[next.state]!, AFTER_ALL_CALLS + distance),
      }));
  }

  /** Backtracks to the latest frame with an untried choice and applies it. Returns false if none is left. */
  #takeChoice(): boolean {
    for (let frame = this.#frames.at(-1); frame !== undefined; frame = this.#frames.at(-1)) {
      this.#undoTo(frame);
      const choice = frame.choices[frame.next];
      frame.next += 1;
      if (choice === undefined) {
        this.#frames.pop();
        continue;
      }
      if (choice.step === undefined) {
        this.#used[choice.pool]! += 1;
        this.#trail.push(-1 - choice.pool);
        this.#before = this.#held;
      } else {
        this.#take(choice.step);
        this.#before = undefined;
      }
      this.#held = choice.next;
      return true;
    }
    return false;
  }
}
