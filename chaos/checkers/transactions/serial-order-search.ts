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
interface Assumption {
  readonly entry: Entry;
  readonly earlier: Assumption | undefined;
  /** True while this part of the list belongs to the current order. */
  isCurrent: boolean;
}

/** Makes the budget limit time too: looking at a step costs this fraction of a search state. */
const LOOK_COST = 1 / 512;

/** Returns `undecided` after `budget` search states more than there are steps. The steps must be sorted by start. */
export function searchSerialOrder(steps: readonly Step[], budget: number): SearchResult {
  return new SerialOrderSearch(steps).run(budget + steps.length);
}

class SerialOrderSearch {
  readonly #undoLog: (() => void)[] = [];
  readonly #store: ModelStore;
  readonly #head: Link = { next: undefined };
  readonly #byEnd: Entry[] = [];
  readonly #frames: { readonly mark: number; readonly choices: Entry[] }[] = [];
  readonly #visited = new Map<number, (Assumption | undefined)[]>();
  #assumed: Assumption | undefined;
  /** The index in `#byEnd` of the first step that has not been applied. */
  #due = 0;
  #cost = 0;
  #furthest: (DeadEnd & { readonly due: number }) | undefined;

  constructor(steps: readonly Step[]) {
    this.#store = new ModelStore(steps, this.#undoLog);
    let previous = this.#head;
    for (const step of steps) {
      const effect = isRequired(step) ? undefined : JSON.stringify([step.conditions, step.writes]);
      const entry: Entry = { step, keys: keysOfStep(step), effect, previous, next: undefined, applied: false };
      previous.next = entry;
      previous = entry;
      if (isRequired(step)) this.#byEnd.push(entry);
    }
    this.#byEnd.sort((a, b) => a.step.end - b.step.end);
  }

  run(budget: number): SearchResult {
    for (; this.#cost <= budget; this.#cost += 1) {
      const open = this.#advance();
      const due = this.#byEnd[this.#due];
      if (due === undefined) return { outcome: 'valid' };
      if (this.#isNew()) this.#frames.push({ mark: this.#undoLog.length, choices: this.#choices(due, open) });
      while (this.#frames.at(-1)?.choices.length === 0) this.#frames.pop();
      const frame = this.#frames.at(-1);
      if (frame === undefined) return { outcome: 'invalid', ...this.#furthest! };
      while (this.#undoLog.length > frame.mark) this.#undoLog.pop()!();
      this.#apply(frame.choices.shift()!);
    }
    return { outcome: 'undecided' };
  }

  /** Applies the reads that match, which rules out no order. Returns, by key, the steps that real time allows next. */
  #advance(): Map<string, Entry[]> {
    const open = new Map<string, Entry[]>();
    const effects = new Set<string>();
    for (let entry = this.#head.next; entry !== undefined; entry = entry.next) {
      const { step, effect, keys } = entry;
      if (step.start > (this.#byEnd[this.#due]?.step.end ?? -Infinity)) break;
      this.#cost += keys.length * LOOK_COST;
      if (this.#store.isPlainRead(step)) this.#apply(entry);
      else if (effect !== undefined && this.#store.isObsolete(step)) this.#remove(entry);
      else if (effect === undefined || !effects.has(effect)) {
        if (effect !== undefined) effects.add(effect);
        for (const key of keys) (open.get(key) ?? open.set(key, []).get(key)!).push(entry);
      }
    }
    return open;
  }

  /** A state offers nothing new if it was reached before with a subset of the optional steps. */
  #isNew(): boolean {
    const visits = this.#visited.get(this.#store.hash) ?? [];
    if (visits.some((assumed) => this.#includes(assumed))) return false;
    this.#visited.set(this.#store.hash, [...visits, this.#assumed]);
    return true;
  }

  #includes(assumed: Assumption | undefined): boolean {
    for (let one = assumed; one !== undefined && !one.isCurrent; one = one.earlier) {
      this.#cost += LOOK_COST;
      if (!one.entry.applied) return false;
    }
    return true;
  }

  /** Starting from `due`, follows a step that can run to those that share a key, and any other to those it waits for. */
  #choices(due: Entry, open: ReadonlyMap<string, readonly Entry[]>): Entry[] {
    const relevant = new Set([due]);
    const shared = new Set<string>();
    const choices: Entry[] = [];
    const follow = (key: string, isRelevant: (other: Entry) => boolean): void => {
      this.#cost += open.get(key)!.length * LOOK_COST;
      for (const other of open.get(key)!) if (isRelevant(other)) relevant.add(other);
    };
    for (const entry of relevant) {
      const obstacle = this.#store.obstacleTo(entry.step);
      if (obstacle !== undefined) {
        if (entry === due && this.#due > (this.#furthest?.due ?? -1))
          this.#furthest = { ...obstacle, step: due.step, due: this.#due };
        follow(obstacle.state.key, ({ step }) => this.#mayRemove(obstacle, step));
        continue;
      }
      choices.push(entry);
      for (const key of entry.keys.filter((one) => !shared.has(one))) {
        shared.add(key);
        // An optional write of one key can be delayed until another step waits for it, or adds to it.
        const adds = entry.step.writes.some(({ increment }) => increment !== undefined);
        follow(key, ({ step, keys }) => adds || isRequired(step) || keys.length > 1);
      }
    }
    return choices.sort((a, b) => (a.step.end === b.step.end ? 0 : a.step.end - b.step.end));
  }

  #mayRemove({ state, unmet }: Obstacle, step: Step): boolean {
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
    const [due, earlier] = [this.#due, this.#assumed];
    const assumption = isRequired(entry.step) ? undefined : { entry, earlier, isCurrent: true };
    this.#assumed = assumption ?? earlier;
    entry.applied = true;
    while (this.#byEnd[this.#due]?.applied === true) this.#due += 1;
    this.#undoLog.push(() => {
      entry.applied = false;
      if (assumption !== undefined) assumption.isCurrent = false;
      this.#due = due;
      this.#assumed = earlier;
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
