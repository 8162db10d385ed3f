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
import { READ_ONLY, type Pool, type RegisterModel, type Step } from './register-model.js';
import type { Precondition } from './register-states.js';
import type { Outcome } from './verdict.js';
import { OptionalCallIndex, type PoolChoice } from './optional-call-index.js';

export interface SearchResult {
  readonly outcome: Outcome;
  /** Number of search states visited, weighted by their memory use. */
  readonly visited: number;
}

/** This many pool counters (a few kilobytes) use as much of the budget as one search state. */
const COUNTS_OF_ONE_CONFIGURATION = 256;

type Choice =
  | { readonly step: number; readonly order: number }
  | (PoolChoice & { readonly step: undefined; readonly order: number });

interface Frame {
  readonly mark: number;
  readonly state: number;
  readonly before: number;
  readonly ended: number;
  readonly choices: readonly Choice[];
  next: number;
}

/** Value of `#before` when the last linearized call was not optional. */
const NOTHING = -1;

/** Runs the search, trying states in ascending `order`. Returns `undecided` after `budget` search states. */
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
  /** For each pool: how many of its calls took effect. */
  readonly #used: number[];
  /** Pools whose usage count cannot be derived from the register state and the linearized calls. */
  readonly #counted: readonly number[];
  readonly #wanted: OptionalCallIndex;
  /** The pool usage counts of each visited search state. A revisit that has used at least as many calls is pruned. */
  readonly #visited = new Map<string, (readonly number[])[]>();
  #visits = 0;
  /** The budget cost of one visit. */
  readonly #weight: number;
  readonly #frames: Frame[] = [];
  /** Undo log. Each entry is a step index, or `-1 - pool` for an optional call. */
  readonly #trail: number[] = [];
  #state: number;
  /** The register state before the latest optional call. Cleared when a required call follows. */
  #before = NOTHING;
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
    this.#state = initial;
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
   * Returns whether a pool's usage can be derived. If its only call writes a unique state that other calls need, it was
   * used exactly when that state is current or no longer needed.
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
        if (target !== READ_ONLY || !this.#satisfied(need, this.#state)) continue;
        this.#take(i);
        this.#before = NOTHING;
      }
    }
  }

  #satisfied({ test, state }: Precondition, held: number): boolean {
    switch (test) {
      case 'any':
        return true;
      case 'is':
        return held === state;
      case 'not':
        return held !== state;
      case 'absent':
        return this.model.table.isAbsent(held);
      case 'present':
        return !this.model.table.isAbsent(held);
    }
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
    this.#state = frame.state;
    this.#before = frame.before;
    this.#ended = frame.ended;
  }

  #isNew(open: readonly number[]): boolean {
    // The candidate calls uniquely identify the set of linearized calls.
    const name = `${this.#ended} ${this.#state} ${this.#before} ${open.join(' ')}`;
    const used = this.#counted.map((pool) => this.#used[pool]!);
    const visits = this.#visited.get(name);
    if (visits?.some((before) => before.every((count, i) => count <= used[i]!)) === true) return false;
    if (visits === undefined) this.#visited.set(name, [used]);
    else visits.push(used);
    this.#visits += this.#weight;
    return true;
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
    const waiting = open
      .map((step) => this.model.steps[step]!)
      .filter(({ need }) => !this.#satisfied(need, this.#state));
    const choices: Choice[] = [...this.#stepChoices(open, waiting), ...this.#poolChoices(waiting)];
    choices.sort((a, b) => a.order - b.order);
    this.#frames.push({
      mark: this.#trail.length,
      state: this.#state,
      before: this.#before,
      ended: this.#ended,
      choices,
      next: 0,
    });
  }

  /** Returns false if the previous call was optional and this precondition already held without it. */
  #uses(need: Precondition): boolean {
    return this.#before === NOTHING || !this.#satisfied(need, this.#before);
  }

  /** Returns false if the current state cannot recur and another remaining call still needs it. */
  #mayLeave(need: Precondition, binding: boolean): boolean {
    if (!this.#unique[this.#state]) return true;
    const own = binding && need.test === 'is' && need.state === this.#state ? 1 : 0;
    return this.#demand[this.#state] === own;
  }

  #stepChoices(open: readonly number[], waiting: readonly Step[]): Choice[] {
    const choices: Choice[] = [];
    for (const step of open) {
      const { call, need, target } = this.model.steps[step]!;
      if (
        target === READ_ONLY ||
        !this.#satisfied(need, this.#state) ||
        !this.#mayLeave(need, true) ||
        !this.#uses(need)
      )
        continue;
      choices.push({ step, order: Math.min(this.#placeOf(target, waiting), call.end) });
    }
    return choices;
  }

  /** Returns a state's search priority: its version order, or else the earliest end of a call that needs it. */
  #placeOf(target: number, waiting: readonly Step[]): number {
    if (this.order[target]! < Infinity) return this.order[target]!;
    return Math.min(...waiting.map(({ need, call }) => (this.#satisfied(need, target) ? call.end : Infinity)));
  }

  #poolChoices(waiting: readonly Step[]): Choice[] {
    const { pools } = this.model;
    const horizon = this.#horizon();
    const needs = waiting.map(({ need }) => need);
    return this.#wanted
      .choices(needs, {
        satisfied: (need) => this.#satisfied(need, this.#state),
        usable: (pool) => (pools[pool]!.starts[this.#used[pool]!] ?? Infinity) < horizon,
      })
      .filter(({ pool }) => this.#mayLeave(pools[pool]!.need, false) && this.#uses(pools[pool]!.need))
      .map((choice) => ({ ...choice, step: undefined, order: this.#placeOf(choice.target, waiting) }));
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
        this.#before = this.#state;
        this.#state = choice.target;
      } else {
        this.#take(choice.step);
        this.#before = NOTHING;
        this.#state = this.model.steps[choice.step]!.target;
      }
      return true;
    }
    return false;
  }
}
