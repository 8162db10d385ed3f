/**
 * Decides whether an increment without a recorded sum can have written a value that was read. The checkers that do not
 * search for an order use this. Each such increment explains at most one version (a bipartite matching).
 */
import { callsOf } from './call.js';
import { incrementOf, integerOf, mayProduce, rangeOfSums, type Value } from './increments.js';
import { isLinearizable, isMutation, writtenValue, type Operation } from './operation.js';

/** Maps each write to the claim that it explains. A claim is the list of writes that could explain one version. */
type Matching = Map<Operation, readonly Operation[]>;

export class ComputedValues {
  #writes: readonly Operation[] | undefined;
  readonly #assignmentResults = new Map<string, boolean>();
  readonly #committedMatching: Matching = new Map();
  /**
   * The separate matching for reads that are neither linearizable nor final. Such a read may return an attempt that was
   * never committed, so the write stays available to explain a committed read.
   */
  readonly #uncommittedMatching: Matching = new Map();

  constructor(private readonly ofKey: readonly Operation[]) {}

  /**
   * Assigns a write to the read's version, and returns false if none is left.
   *
   * @param before - the values that increments may have started from; by default, any that the key had
   */
  claim(read: Operation, before?: readonly Value[]): boolean {
    const writes = this.#writes ?? this.#reserveWrites();
    const computing = writes.filter((one) => writtenValue(one) === undefined && one.start < read.end);
    const [versioned, open] = [computing.filter(hasVersion), computing.filter((one) => !hasVersion(one))];
    if (versioned.some((one) => (read.version ?? one.version) === one.version && mayWrite(one, read.value)))
      return true;
    const bases = before ?? [null, ...writes.filter((one) => !open.includes(one)).map(writtenValue)];
    const integers = bases.includes(undefined) ? undefined : bases.flatMap((value) => integerOf(value) ?? []);
    const candidates = open.filter((one) => mayWrite(one, read.value) && maySumTo(one, open, integers, read.value));
    return candidates.length > 0 && this.#assign(read, candidates);
  }

  /** Reserves a write for each version of a linearizable read that no write with a recorded value can explain. */
  #reserveWrites(): readonly Operation[] {
    const writes = callsOf(this.ofKey).flatMap(({ operation, start, isReadOnly }) =>
      isReadOnly ? [] : [{ ...operation, start }],
    );
    const open = writes.filter((one) => writtenValue(one) === undefined && !hasVersion(one));
    const [versions, values] = [new Set(writes.map(({ version }) => version)), new Set(writes.map(writtenValue))];
    for (const read of open.length === 0 ? [] : this.ofKey) {
      if (isMutation(read) || !isLinearizable(read) || read.version === undefined || read.value === null) continue;
      if (versions.has(read.version) || values.has(read.value)) continue;
      this.#assign(
        read,
        open.filter((one) => one.start < read.end && mayWrite(one, read.value)),
      );
    }
    this.#writes = writes;
    return writes;
  }

  #assign(read: Operation, candidates: readonly Operation[]): boolean {
    const isCommitted = isLinearizable(read) || read.final;
    const name = JSON.stringify([isCommitted, isCommitted ? (read.version ?? read.value) : read.value]);
    const isAssigned =
      this.#assignmentResults.get(name) ??
      augment(isCommitted ? this.#committedMatching : this.#uncommittedMatching, candidates, new Set());
    this.#assignmentResults.set(name, isAssigned);
    return isAssigned;
  }
}

/**
 * Finds an augmenting path in the bipartite matching: assigns one of the candidate writes in `claim`, and reassigns
 * earlier claims if necessary. Returns false if no write can be freed.
 */
function augment(matching: Matching, claim: readonly Operation[], tried: Set<Operation>): boolean {
  const write =
    claim.find((one) => !matching.has(one)) ??
    claim.find((one) => !tried.has(one) && augment(matching, matching.get(one)!, tried.add(one)));
  if (write !== undefined) matching.set(write, claim);
  return write !== undefined;
}

function hasVersion({ version }: Operation): boolean {
  return version !== undefined;
}

function mayWrite(write: Operation, value: Value): boolean {
  const increment = incrementOf(write);
  return increment === undefined ? value !== null : mayProduce(increment, value);
}

/** Whether `value` can be the sum of a base, the amount of `write` and the amounts of some other `open` writes. */
function maySumTo(
  write: Operation,
  open: readonly Operation[],
  bases: readonly number[] | undefined,
  value: Value,
): boolean {
  const sum = integerOf(value);
  if (write.by === undefined || sum === undefined || bases === undefined) return true;
  const [least, greatest] = rangeOfSums(open.filter((one) => one !== write).map(({ by }) => by));
  const before = sum - write.by;
  return bases.some((base) => base + least <= before && before <= base + greatest);
}
