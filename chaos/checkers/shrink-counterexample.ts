/**
 * Shrinks a non-linearizable history to the shortest time window that is invalid from any initial value.
 *
 * A mutation that crosses an edge of the window becomes optional, and a read that crosses one is dropped. Every window
 * of a linearizable history is linearizable from some value, so binary search can find both edges.
 */
import { tryLinearize, type InitialKeyState } from './key-linearizability.js';
import type { Call } from './call.js';
import { firstIndexWhere } from './binary-search.js';
import { isMutation, writtenValue } from './operation.js';
import type { VersionFacts } from './version-facts.js';
import type { Counterexample, WindowOperation } from './verdict.js';

/**
 * Counterexamples with more calls are not minimized further: it would be slow, and the result would still be too long.
 */
const MINIMIZED_CALLS_MAX = 120;
const SLIDING_WINDOW_CALLS_MAX = 60;
/** Limit on search states for each attempt to shrink a counterexample. If it is reached, the larger one is kept. */
const ATTEMPT_BUDGET = 20_000;

/** Returns a minimal counterexample for calls that are not linearizable from the initial state `before`. */
export function shrinkToCounterexample(
  key: string,
  calls: readonly Call[],
  facts: VersionFacts,
  before: InitialKeyState,
): Counterexample {
  const shrinker = new Shrinker(calls, facts);
  const to = shrinker.firstEnd(before);
  const from = shrinker.lastStart(to);
  const window = from === undefined ? { from: -Infinity, to, before } : { from, to, before: 'any value' as const };
  return shrinker.thin(key, window.before === 'any value' ? shrinker.slide(window) : window);
}

interface TimeWindow {
  readonly from: number;
  readonly to: number;
  readonly before: InitialKeyState;
}

class Shrinker {
  readonly #starts: readonly number[];
  readonly #ends: readonly number[];
  constructor(
    private readonly calls: readonly Call[],
    private readonly facts: VersionFacts,
  ) {
    const binding = calls.filter((call) => call.binding);
    this.#starts = [-Infinity, ...binding.map(({ start }) => start)];
    this.#ends = binding.map(({ end }) => end).sort((a, b) => a - b);
  }

  /** Returns the end time of the shortest prefix of the history that is not linearizable. */
  firstEnd(before: InitialKeyState): number {
    const index = firstIndexWhere(this.#ends.length - 1, (at) =>
      this.#isInvalid({ from: -Infinity, to: this.#ends[at]!, before }),
    );
    return this.#ends[index]!;
  }

  /**
   * Returns the latest time from which the calls up to `to` are non-linearizable whatever the key's initial value, or
   * undefined if there is none.
   */
  lastStart(to: number): number | undefined {
    if (!this.#isInvalid({ from: -Infinity, to, before: 'any value' })) return undefined;
    const last = this.#starts.length - 1;
    const dropped = firstIndexWhere(last, (back) =>
      this.#isInvalid({ from: this.#starts[last - back]!, to, before: 'any value' }),
    );
    return this.#starts[last - dropped]!;
  }

  /**
   * Looks later in the history for a non-linearizable time range with fewer calls. Returns `found` if there is none.
   */
  slide(found: TimeWindow): TimeWindow {
    let best = found;
    let size = this.#requiredCallsWithin(found).length;
    if (size > SLIDING_WINDOW_CALLS_MAX) return best;
    for (let first = this.#starts.indexOf(found.from) + 1; first < this.#starts.length && size > 2; first += 1) {
      for (;;) {
        const shorter = this.#windowOf(first, size - 1);
        if (shorter === undefined || !this.#isInvalid(shorter)) break;
        best = shorter;
        size -= 1;
      }
    }
    return best;
  }

  /** Builds the counterexample for a time range, marking which of its operations are needed to show the violation. */
  thin(key: string, window: TimeWindow): Counterexample {
    const kept = this.#restrictToWindow(window);
    const binding = kept.filter((call) => call.binding);
    const offending = binding.reduce((last, call) => (call.end > last.end ? call : last), binding[0]!);
    const spared = new Set<Call>();
    const needed = new Set(binding);
    if (needed.size <= MINIMIZED_CALLS_MAX) {
      for (const call of [...needed]) {
        if (call === offending) continue;
        spared.add(call);
        const rest = kept.flatMap((other) =>
          spared.has(other) ? (other.isReadOnly ? [] : [asOptionalCall(other)]) : [other],
        );
        if (tryLinearize(rest, this.facts, window.before, ATTEMPT_BUDGET, window.from).outcome === 'invalid')
          needed.delete(call);
        else spared.delete(call);
      }
    }
    const seen = new Set([...needed].flatMap(({ operation: { version, value } }) => [version, value]));
    const operations = kept.flatMap((call): WindowOperation[] => {
      const { operation } = call;
      if (call === offending) return [{ operation, role: 'offending' }];
      if (needed.has(call)) return [{ operation, role: 'needed' }];
      const related = isMutation(operation) && (seen.has(operation.version) || seen.has(writtenValue(operation)));
      if (!call.binding) return related || call.start >= window.from ? [{ operation, role: 'possible' }] : [];
      return [{ operation, role: 'bystander' }];
    });
    return { key, before: window.before, operations };
  }

  /**
   * Returns the shortest time range that starts at call number `first` and fully contains `size` linearizable calls.
   */
  #windowOf(first: number, size: number): TimeWindow | undefined {
    const from = this.#starts[first]!;
    const ends: number[] = [];
    for (let i = this.#indexOf(from); i < this.calls.length; i += 1) {
      const { start, end, binding } = this.calls[i]!;
      if (ends.length >= size && start > ends[size - 1]!) break;
      if (!binding) continue;
      ends.push(end);
      ends.sort((a, b) => a - b);
      if (ends.length > size) ends.pop();
    }
    return ends.length < size ? undefined : { from, to: ends[size - 1]!, before: 'any value' };
  }

  #isInvalid(window: TimeWindow): boolean {
    return (
      tryLinearize(this.#restrictToWindow(window), this.facts, window.before, ATTEMPT_BUDGET, window.from).outcome ===
      'invalid'
    );
  }

  #requiredCallsWithin({ from, to }: TimeWindow): Call[] {
    return this.calls.filter(({ binding, start, end }) => binding && start >= from && end <= to);
  }

  /**
   * Restricts the calls to a time range. A write that lies partly outside the range may have applied there, so the
   * search is allowed to omit it.
   */
  #restrictToWindow({ from, to }: TimeWindow): Call[] {
    return this.calls.flatMap((call) => {
      if (call.start >= to || (call.binding && call.end < from)) return [];
      if (!call.binding || (call.start >= from && call.end <= to)) return [call];
      return call.isReadOnly ? [] : [asOptionalCall(call)];
    });
  }

  #indexOf(from: number): number {
    return from === -Infinity ? 0 : firstIndexWhere(this.calls.length, (at) => this.calls[at]!.start >= from);
  }
}

function asOptionalCall(call: Call): Call {
  return { ...call, binding: false, end: Infinity };
}
