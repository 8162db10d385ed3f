/**
 * Tells the linearizability search which optional calls (writes that may or may not have applied) are worth trying:
 * those that lead to a register state that a pending call needs.
 */
import { groupBy } from './operation.js';
import type { RegisterModel } from './register-model.js';
import type { Precondition } from './register-states.js';

interface PoolChoice {
  readonly pool: number;
  readonly target: number;
}

interface SearchContext {
  /** Returns whether the current register state satisfies a precondition. */
  satisfied(need: Precondition): boolean;
  /**
   * Returns whether this group of interchangeable uncertain writes has an unused one that started early enough to apply
   * next.
   */
  usable(pool: number): boolean;
}

export class OptionalCallIndex {
  readonly #allChoices: readonly PoolChoice[];
  readonly #choicesLeavingAbsent: readonly PoolChoice[];
  readonly #choicesLeavingPresent: readonly PoolChoice[];
  readonly #byTarget: ReadonlyMap<number, readonly PoolChoice[]>;

  constructor(private readonly model: RegisterModel) {
    this.#allChoices = model.pools.flatMap(({ targets }, pool) => targets.map((target) => ({ pool, target })));
    this.#choicesLeavingAbsent = this.#allChoices.filter(({ target }) => model.table.isAbsent(target));
    this.#choicesLeavingPresent = this.#allChoices.filter(({ target }) => !model.table.isAbsent(target));
    this.#byTarget = groupBy(this.#allChoices, ({ target }) => target);
  }

  /**
   * Returns the uncertain writes that can apply now and that satisfy one of the preconditions in `needs`, either
   * directly or by enabling further uncertain writes.
   */
  choices(needs: readonly Precondition[], moment: SearchContext): PoolChoice[] {
    if (this.#allChoices.length === 0) return [];
    const { pools } = this.model;
    const chosen = new Set<PoolChoice>();
    const seen = new Set<string>();
    const wanted = needs.filter((need) => !moment.satisfied(need));
    for (let need = wanted.pop(); need !== undefined; need = wanted.pop()) {
      const name = `${need.test} ${need.state}`;
      if (seen.has(name)) continue;
      seen.add(name);
      for (const choice of this.#choicesSatisfying(need)) {
        if (!moment.usable(choice.pool)) continue;
        const own = pools[choice.pool]!.need;
        if (moment.satisfied(own)) chosen.add(choice);
        else wanted.push(own);
      }
    }
    return [...chosen];
  }

  #choicesSatisfying({ test, state }: Precondition): readonly PoolChoice[] {
    if (test === 'is') return this.#byTarget.get(state) ?? [];
    if (test === 'not') return this.#allChoices.filter(({ target }) => target !== state);
    return test === 'absent' ? this.#choicesLeavingAbsent : this.#choicesLeavingPresent;
  }
}
