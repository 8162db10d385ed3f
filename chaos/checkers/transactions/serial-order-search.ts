/**
 * Searches depth first for an order of steps that explains their results and respects real time. It extends the
 * approach of ../linearization-search.ts to several keys and to writes that report no version.
 *
 * Each search state tries only the steps that can affect the required step that ends first (a partial-order reduction
 * with stubborn sets), so calls on unrelated keys are not permuted.
 */
import { ModelStore, type Obstacle } from './model-store.js';
import { isRequired, keysOfStep, type Step } from './step.js';

/** The step that the longest order could not include. */
export interface DeadEnd extends Obstacle {
  readonly step: Step;
}

type SearchResult = { readonly outcome: 'valid' | 'undecided' } | ({ readonly outcome: 'invalid' } & DeadEnd);

interface Link {
  next: Entry | undefined;
}

/** A step in the list of remaining steps, which is sorted by start. */
interface Entry extends Link {
  readonly step: Step;
  readonly keys: readonly string[];
  /** Equal for optional steps that are interchangeable, and undefined for required steps. */
  readonly effect: string | undefined;
  previous: Link;
  applied: boolean;
}

/** A list of the optional steps that an order has applied, latest first. */
interface AppliedOptionalStep {
  readonly entry: Entry;
  readonly earlier: AppliedOptionalStep | undefined;
  /** True while this part of the list belongs to the current order. */
  isCurrent: boolean;
}

/**
 * The budget charged for inspecting one step, where a search state costs 1. This charge makes the budget limit the
 * running time too.
 */
const STEP_INSPECTION_COST = 1 / 512;

/**
 * Searches for a serial order of the steps, which must be sorted by start. Returns `undecided` after visiting `budget +
 * steps.length` search states.
 */
export function searchSerialOrder(steps: readonly Step[], budget: number): SearchResult {
  return new SerialOrderSearch(steps).run(budget + steps.length);
}

class SerialOrderSearch {
  readonly #undoLog: (() => void)[] = [];
  readonly #store: ModelStore;
  readonly #head: Link = { next: undefined };
  readonly #requiredByEndTime: Entry[] = [];
  readonly #backtrackStack: { readonly mark: number; readonly choices: Entry[] }[] = [];
  readonly #visited = new Map<number, (AppliedOptionalStep | undefined)[]>();
  #appliedOptionalSteps: AppliedOptionalStep | undefined;
  /** The index in `#requiredByEndTime` of the first step that has not been applied. */
  #firstPendingIndex = 0;
  #budgetSpent = 0;
  #deepestDeadEnd: (DeadEnd & { readonly due: number }) | undefined;

  constructor(steps: readonly Step[]) {
    this.#store = new ModelStore(steps, this.#undoLog);
    let previous = this.#head;
    for (const step of steps) {
      const effect = isRequired(step) ? undefined : JSON.stringify([step.conditions, step.writes, step.supersededFrom]);
      const entry: Entry = { step, keys: keysOfStep(step), effect, previous, next: undefined, applied: false };
      previous.next = entry;
      previous = entry;
      if (isRequired(step)) this.#requiredByEndTime.push(entry);
    }
    this.#requiredByEndTime.sort((a, b) => a.step.end - b.step.end);
  }

  run(budget: number): SearchResult {
    for (; this.#budgetSpent <= budget; this.#budgetSpent += 1) {
      const open = this.#advance();
      const due = this.#requiredByEndTime[this.#firstPendingIndex];
      if (due === undefined) return { outcome: 'valid' };
      if (this.#markVisitedIfNew())
        this.#backtrackStack.push({ mark: this.#undoLog.length, choices: this.#choices(due, open) });
      while (this.#backtrackStack.at(-1)?.choices.length === 0) this.#backtrackStack.pop();
      const frame = this.#backtrackStack.at(-1);
      if (frame === undefined) return { outcome: 'invalid', ...this.#deepestDeadEnd! };
      while (this.#undoLog.length > frame.mark) this.#undoLog.pop()!();
      this.#apply(frame.choices.shift()!);
    }
    return { outcome: 'undecided' };
  }

  /**
   * Applies the reads that match the current state, which is safe because reads change nothing. Returns the steps that
   * started early enough to run next, grouped by key.
   */
  #advance(): Map<string, Entry[]> {
    const open = new Map<string, Entry[]>();
    const effects = new Set<string>();
    for (let entry = this.#head.next; entry !== undefined; entry = entry.next) {
      const { step, effect, keys } = entry;
      if (step.start > (this.#requiredByEndTime[this.#firstPendingIndex]?.step.end ?? -Infinity)) break;
      this.#budgetSpent += keys.length * STEP_INSPECTION_COST;
      if (this.#store.isPlainRead(step)) this.#apply(entry);
      else if (effect !== undefined && this.#store.isObsolete(step)) this.#remove(entry);
      else if (effect === undefined || !effects.has(effect)) {
        if (effect !== undefined) effects.add(effect);
        for (const key of keys) (open.get(key) ?? open.set(key, []).get(key)!).push(entry);
      }
    }
    return open;
  }

  /**
   * Marks the current search state as visited. Returns false if the search has already reached this state with a subset
   * of the optional steps that are applied now.
   */
  #markVisitedIfNew(): boolean {
    const visits = this.#visited.get(this.#store.hash) ?? [];
    if (visits.some((assumed) => this.#areAllApplied(assumed))) return false;
    this.#visited.set(this.#store.hash, [...visits, this.#appliedOptionalSteps]);
    return true;
  }

  #areAllApplied(assumed: AppliedOptionalStep | undefined): boolean {
    for (let one = assumed; one !== undefined && !one.isCurrent; one = one.earlier) {
      this.#budgetSpent += STEP_INSPECTION_COST;
      if (!one.entry.applied) return false;
    }
    return true;
  }

  /**
   * Returns the runnable steps that can affect `due`, the required step that ends first. Starting from `due`, a
   * runnable step brings in the steps that share a key with it, and a blocked step brings in those that could unblock
   * it.
   */
  #choices(due: Entry, open: ReadonlyMap<string, readonly Entry[]>): Entry[] {
    const relevant = new Set([due]);
    const shared = new Set<string>();
    const choices: Entry[] = [];
    const follow = (key: string, isRelevant: (other: Entry) => boolean): void => {
      this.#budgetSpent += open.get(key)!.length * STEP_INSPECTION_COST;
      for (const other of open.get(key)!) if (isRelevant(other)) relevant.add(other);
    };
    for (const entry of relevant) {
      const obstacle = this.#store.obstacleTo(entry.step);
      if (obstacle !== undefined) {
        if (entry === due && this.#firstPendingIndex > (this.#deepestDeadEnd?.due ?? -1))
          this.#deepestDeadEnd = { ...obstacle, step: due.step, due: this.#firstPendingIndex };
        follow(obstacle.state.key, ({ step }) => this.#mayClearObstacle(obstacle, step));
        continue;
      }
      choices.push(entry);
      for (const key of entry.keys.filter((one) => !shared.has(one))) {
        shared.add(key);
        // Skip optional single-key writes unless this step has an increment. They can be postponed until a blocked step
        // needs them or an increment adds to their value.
        const adds = entry.step.writes.some(({ increment }) => increment !== undefined);
        follow(key, ({ step, keys }) => adds || isRequired(step) || keys.length > 1);
      }
    }
    return choices.sort((a, b) => (a.step.end === b.step.end ? 0 : a.step.end - b.step.end));
  }

  #mayClearObstacle({ state, unmet }: Obstacle, step: Step): boolean {
    if (unmet !== undefined) {
      const writes = step.writes.filter(({ key }) => key === state.key);
      return writes.some((one) => one.increment !== undefined || this.#store.meets(one, unmet));
    }
    return (
      isRequired(step) && step.conditions.some(({ key, version }) => key === state.key && version === state.version)
    );
  }

  #apply(entry: Entry): void {
    this.#store.apply(entry.step);
    if (entry.step.repeats === true) return;
    this.#remove(entry);
    const [due, earlier] = [this.#firstPendingIndex, this.#appliedOptionalSteps];
    const assumption = isRequired(entry.step) ? undefined : { entry, earlier, isCurrent: true };
    this.#appliedOptionalSteps = assumption ?? earlier;
    entry.applied = true;
    while (this.#requiredByEndTime[this.#firstPendingIndex]?.applied === true) this.#firstPendingIndex += 1;
    this.#undoLog.push(() => {
      entry.applied = false;
      if (assumption !== undefined) assumption.isCurrent = false;
      this.#firstPendingIndex = due;
      this.#appliedOptionalSteps = earlier;
    });
  }

  #remove(entry: Entry): void {
    const { previous, next } = entry;
    previous.next = next;
    if (next !== undefined) next.previous = previous;
    this.#undoLog.push(() => {
      previous.next = entry;
      if (next !== undefined) next.previous = entry;
    });
  }
}
