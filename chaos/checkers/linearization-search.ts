/**
 * Searches for an order of one key's calls that is legal for a register and respects real time.
 *
 * The algorithm is Wing and Gong's ("Testing and verifying concurrent objects", 1993) with Lowe's improvements
 * ("Testing for linearizability", 2017), as in Knossos and Porcupine: a depth-first search over a linked list of calls
 * that visits each configuration (linearized calls, register state) once. Additional optimizations:
 * - Reads that match the current state are linearized immediately, which is safe because they change nothing.
 * - A state that can occur only once is not left while a remaining call needs it.
 * - An optional call is applied only if the next call depends on it.
 * - The order that versions suggest is tried first (linearizability-precheck.ts).
 */
import { firstIndexWhere } from './binary-search.js';
import { counterChoices } from './counter-choices.js';
import {
  READ_ONLY,
  registerAfter,
  satisfies,
  type OptionalWritePool,
  type RegisterModel,
  type Step,
} from './register-model.js';
import type { Precondition, Register } from './register-states.js';
import type { Outcome } from './verdict.js';
import { OptionalCallIndex } from './optional-call-index.js';

export interface SearchResult {
  readonly outcome: Outcome;
  /** Number of search states visited, weighted by their memory use. */
  readonly visited: number;
}

/** Makes the search budget limit memory too: storing this many counters costs as much as visiting one search state. */
const COUNTERS_PER_BUDGET_UNIT = 256;

/** Sorts after every position in a history. */
const AFTER_ALL_CALLS = 2 ** 32;

type Choice = { readonly order: number; readonly next: Register } & (
  | { readonly step: number }
  | { readonly step: undefined; readonly pool: number }
);

interface BacktrackPoint {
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
  readonly #stepCount: number;
  /** Circular linked list of the remaining calls, sorted by start. The last index is the sentinel. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #isLinearized: Uint8Array;
  readonly #stepsByEndTime: readonly number[];
  readonly #isUniqueState: readonly boolean[];
  readonly #callsNeedingState: number[];
  /**
   * For each pool (a group of interchangeable writes that may or may not have applied), how many the search has
   * applied.
   */
  readonly #appliedCountByPool: number[];
  /**
   * Indexes of the pools (groups of interchangeable uncertain writes) whose number of applied writes must be stored
   * with each visited search state, because the rest of that state does not imply it.
   */
  readonly #poolsNeedingCount: readonly number[];
  readonly #optionalCalls: OptionalCallIndex;
  /**
   * For each visited search state, how many uncertain writes of each kind had been used to reach it. Reaching the state
   * again with at least as many used offers no new options, so that branch is pruned.
   */
  readonly #visited = new Map<string, (readonly number[])[]>();
  #budgetSpent = 0;
  /** How much of the search budget each visited state uses. States that need more memory cost more. */
  readonly #costPerVisit: number;
  readonly #backtrackStack: BacktrackPoint[] = [];
  /** Undo log for backtracking. An entry is an index into `model.steps`, or `-1 - index` for one into `model.pools`. */
  readonly #undoLog: number[] = [];
  #register: Register;
  /** If the last linearized call was a write with an uncertain outcome, the register before it. */
  #registerBeforeOptional: Register | undefined;
  /** Index in `#stepsByEndTime` of the first call that is not yet linearized. */
  #firstPendingIndex = 0;
  #remainingStepCount: number;

  constructor(
    private readonly model: RegisterModel,
    initial: number,
    private readonly order: Float64Array,
  ) {
    const { steps, pools, table } = model;
    const count = steps.length;
    this.#optionalCalls = new OptionalCallIndex(model);
    this.#stepCount = count;
    this.#remainingStepCount = count;
    this.#register = {
      state: initial,
      value: table.valueOf(initial),
      expires: table.hasExpiry && !table.isAbsent(initial),
    };
    this.#next = Int32Array.from({ length: count + 1 }, (_, i) => (i === count ? 0 : i + 1));
    this.#previous = Int32Array.from({ length: count + 1 }, (_, i) => (i === 0 ? count : i - 1));
    this.#isLinearized = new Uint8Array(count);
    this.#stepsByEndTime = steps.map((_, i) => i).sort((a, b) => steps[a]!.call.end - steps[b]!.call.end);
    this.#isUniqueState = Array.from({ length: table.size }, (_, state) => table.isUnique(state, initial));
    this.#callsNeedingState = [...table.demand];
    this.#appliedCountByPool = pools.map(() => 0);
    this.#poolsNeedingCount = pools.map((_, i) => i).filter((i) => !this.#isPoolUsageImplied(pools[i]!));
    this.#costPerVisit = 1 + this.#poolsNeedingCount.length / COUNTERS_PER_BUDGET_UNIT;
  }

  run(budget: number): SearchResult {
    for (;;) {
      this.#linearizeMatchingReads();
      if (this.#remainingStepCount === 0) return { outcome: 'valid', visited: this.#budgetSpent };
      if (this.#budgetSpent >= budget) return { outcome: 'undecided', visited: this.#budgetSpent };
      const open = this.#eligibleSteps();
      if (this.#markVisitedIfNew(open)) this.#pushBacktrackPoint(open);
      if (!this.#takeChoice()) return { outcome: 'invalid', visited: this.#budgetSpent };
    }
  }

  /**
   * Returns whether the search can tell without a counter if this group of uncertain writes was applied. That holds for
   * a single write of a unique value that other calls observe: it was applied if that value is current or all of those
   * calls are linearized.
   */
  #isPoolUsageImplied({ targets, starts }: OptionalWritePool): boolean {
    return (
      targets.length === 1 &&
      starts.length === 1 &&
      this.#isUniqueState[targets[0]!]! &&
      this.#callsNeedingState[targets[0]!]! > 0
    );
  }

  /** Returns the earliest end of a remaining call. Only calls that start before it can be linearized next. */
  #earliestPendingEnd(): number {
    while (
      this.#firstPendingIndex < this.#stepCount &&
      this.#isLinearized[this.#stepsByEndTime[this.#firstPendingIndex]!] === 1
    )
      this.#firstPendingIndex += 1;
    return this.#firstPendingIndex === this.#stepCount
      ? Infinity
      : this.model.steps[this.#stepsByEndTime[this.#firstPendingIndex]!]!.call.end;
  }

  #linearizeMatchingReads(): void {
    const { steps } = this.model;
    let reached = -Infinity;
    for (
      let horizon = this.#earliestPendingEnd();
      horizon > reached && this.#remainingStepCount > 0;
      horizon = this.#earliestPendingEnd()
    ) {
      reached = horizon;
      for (
        let i = this.#next[this.#stepCount]!;
        i !== this.#stepCount && steps[i]!.call.start < horizon;
        i = this.#next[i]!
      ) {
        const { need, target } = steps[i]!;
        if (target !== READ_ONLY || !this.#satisfied(need)) continue;
        this.#linearizeStep(i);
        this.#registerBeforeOptional = undefined;
      }
    }
  }

  #satisfied(need: Precondition, held = this.#register): boolean {
    return satisfies(this.model.table, held, need);
  }

  #linearizeStep(step: number): void {
    const { need } = this.model.steps[step]!;
    const next = this.#next[step]!;
    const previous = this.#previous[step]!;
    this.#next[previous] = next;
    this.#previous[next] = previous;
    this.#isLinearized[step] = 1;
    if (need.test === 'is') this.#callsNeedingState[need.state]! -= 1;
    this.#remainingStepCount -= 1;
    this.#undoLog.push(step);
  }

  #undoTo(frame: BacktrackPoint): void {
    while (this.#undoLog.length > frame.mark) {
      const step = this.#undoLog.pop()!;
      if (step < 0) {
        this.#appliedCountByPool[-1 - step]! -= 1;
        continue;
      }
      const { need } = this.model.steps[step]!;
      this.#next[this.#previous[step]!] = step;
      this.#previous[this.#next[step]!] = step;
      this.#isLinearized[step] = 0;
      if (need.test === 'is') this.#callsNeedingState[need.state]! += 1;
      this.#remainingStepCount += 1;
    }
    this.#register = frame.held;
    this.#registerBeforeOptional = frame.before;
    this.#firstPendingIndex = frame.ended;
  }

  #markVisitedIfNew(open: readonly number[]): boolean {
    // Build the key for the visited set. The calls that could come next determine which calls are already linearized.
    const name = `${this.#firstPendingIndex} ${this.#registerKeyOf(this.#register)} ${this.#registerKeyOf(this.#registerBeforeOptional)} ${open.join(' ')}`;
    const used = this.#poolsNeedingCount.map((pool) => this.#appliedCountByPool[pool]!);
    const visits = this.#visited.get(name);
    if (visits?.some((before) => before.every((count, i) => count <= used[i]!)) === true) return false;
    if (visits === undefined) this.#visited.set(name, [used]);
    else visits.push(used);
    this.#budgetSpent += this.#costPerVisit;
    return true;
  }

  #registerKeyOf(register: Register | undefined): string | number | undefined {
    return this.model.table.hasIncrements ? JSON.stringify(register) : register?.state;
  }

  /** Returns the calls that can be linearized next, sorted by start. */
  #eligibleSteps(): number[] {
    const { steps } = this.model;
    const horizon = this.#earliestPendingEnd();
    const open: number[] = [];
    for (
      let i = this.#next[this.#stepCount]!;
      i !== this.#stepCount && steps[i]!.call.start < horizon;
      i = this.#next[i]!
    )
      open.push(i);
    return open;
  }

  #pushBacktrackPoint(open: readonly number[]): void {
    const steps = open.map((step) => this.model.steps[step]!);
    const waiting = steps.filter(({ need }) => !this.#satisfied(need));
    const optional = this.model.table.hasIncrements ? this.#counterChoices(steps) : this.#poolChoices(waiting);
    const choices: Choice[] = [...this.#stepChoices(open, waiting), ...optional];
    choices.sort((a, b) => a.order - b.order);
    this.#backtrackStack.push({
      mark: this.#undoLog.length,
      held: this.#register,
      before: this.#registerBeforeOptional,
      ended: this.#firstPendingIndex,
      choices,
      next: 0,
    });
  }

  /**
   * Returns false if the search has just applied an uncertain write needlessly, because `need` already held before it.
   * An increment always depends on the write before it.
   */
  #justifiesOptionalWrite(need: Precondition): boolean {
    return (
      this.#registerBeforeOptional === undefined ||
      need.increment !== undefined ||
      !this.#satisfied(need, this.#registerBeforeOptional)
    );
  }

  /**
   * Returns whether the register's value may be overwritten: not if a remaining call needs it and it cannot be
   * rewritten.
   */
  #mayOverwriteRegister(need: Precondition, binding: boolean): boolean {
    const { state } = this.#register;
    if (!this.#isUniqueState[state]) return true;
    const own = binding && need.test === 'is' && need.state === state ? 1 : 0;
    return this.#callsNeedingState[state] === own;
  }

  /** Returns whether an uncertain write may produce `target` now. A state that can occur only once must not return. */
  #mayApply(pool: number, target: number): boolean {
    const { need } = this.model.pools[pool]!;
    const hasOccurred =
      this.#isUniqueState[target]! && this.model.table.demand[target]! > 0 && this.#callsNeedingState[target] === 0;
    return !hasOccurred && this.#mayOverwriteRegister(need, false) && this.#justifiesOptionalWrite(need);
  }

  #stepChoices(open: readonly number[], waiting: readonly Step[]): Choice[] {
    const choices: Choice[] = [];
    for (const step of open) {
      const { call, need, target, write } = this.model.steps[step]!;
      if (
        target === READ_ONLY ||
        !this.#satisfied(need) ||
        !this.#mayOverwriteRegister(need, true) ||
        !this.#justifiesOptionalWrite(need)
      )
        continue;
      const next = registerAfter(this.model.table, this.#register, write, target);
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
    const horizon = this.#earliestPendingEnd();
    const needs = waiting.map(({ need }) => need);
    return this.#optionalCalls
      .choices(needs, {
        satisfied: (need) => this.#satisfied(need),
        usable: (pool) => (pools[pool]!.starts[this.#appliedCountByPool[pool]!] ?? Infinity) < horizon,
      })
      .filter(({ pool, target }) => this.#mayApply(pool, target))
      .map(({ pool, target }) => ({
        pool,
        step: undefined,
        next: { state: target },
        order: this.#sortKeyOf(target, waiting),
      }));
  }

  /**
   * Returns the optional writes to try on a key with increments. Writes that no call observed sort last, ordered by how
   * close they bring the counter to a value that some call needs.
   */
  #counterChoices(open: readonly Step[]): Choice[] {
    const { pools, table } = this.model;
    const horizon = this.#earliestPendingEnd();
    // An increment that can run now may still need an earlier write, to inherit its TTL.
    const needs = open
      .map(({ need }) => need)
      .filter((need) => !this.#satisfied(need) || (table.hasExpiry && need.increment !== undefined));
    if (needs.length === 0) return [];
    const unused = pools.map(
      ({ starts }, pool) =>
        firstIndexWhere(starts.length, (at) => starts[at]! >= horizon) - this.#appliedCountByPool[pool]!,
    );
    return counterChoices(this.model, this.#register, needs, unused)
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
    for (let frame = this.#backtrackStack.at(-1); frame !== undefined; frame = this.#backtrackStack.at(-1)) {
      this.#undoTo(frame);
      const choice = frame.choices[frame.next];
      frame.next += 1;
      if (choice === undefined) {
        this.#backtrackStack.pop();
        continue;
      }
      if (choice.step === undefined) {
        this.#appliedCountByPool[choice.pool]! += 1;
        this.#undoLog.push(-1 - choice.pool);
        this.#registerBeforeOptional = this.#register;
      } else {
        this.#linearizeStep(choice.step);
        this.#registerBeforeOptional = undefined;
      }
      this.#register = choice.next;
      return true;
    }
    return false;
  }
}
