/** Finds the parts of a stored value that a read-modify-write must keep, by a three-way comparison. */
import {
  ABSENT,
  childOf,
  haveSameShape,
  isObject,
  isSamePlainData,
  keysOf,
  type Container,
  type Edit,
  type Path,
  type ValueDiff,
} from './value-diff.js';

/** A stored value and the schema's output for it. */
export interface Base {
  readonly stored: unknown;
  readonly output: unknown;
}

/** All paths refer to the new value, in which the items of an array may have moved. */
export class UnchangedParts {
  /** The stored form of each unchanged part that the schema converts or adds. */
  readonly converted: Edit[] = [];
  /** The stored fields that the schema's output lacks. */
  readonly hidden: Edit[] = [];
  /** The parts that the caller changed. */
  readonly changed: Path[] = [];
  /** The changed arrays whose hidden fields cannot be assigned to items of the new value. */
  readonly unmatched: Path[] = [];

  constructor(
    private readonly diff: ValueDiff,
    { stored, output }: Base,
    next: unknown,
  ) {
    this.#compare(stored, output, next, []);
  }

  #compare(stored: unknown, output: unknown, next: unknown, path: Path): void {
    const { diff } = this;
    if (isSamePlainData(stored, output)) {
      for (const part of diff.differences(output, next)) this.changed.push([...path, ...part.path]);
      return;
    }
    const [was, read, now] = [diff.containerOf(stored), diff.containerOf(output), diff.containerOf(next)];
    const isListKept = isList(was) && isList(read) && isList(now);
    if (
      was !== undefined &&
      read !== undefined &&
      now !== undefined &&
      haveSameShape(was, read) &&
      now.kind === read.kind
    ) {
      if (isListKept) this.#compareItems(was.content, read.content, now.content, path);
      else this.#compareFields(was, read, now, path);
    } else if (diff.isSame(output, next)) {
      this.converted.push({ path, value: stored });
    } else if (!diff.isSame(stored, next)) {
      this.changed.push(path);
      if (isListKept) this.unmatched.push(path);
    }
  }

  #compareFields(was: Container, read: Container, now: Container, path: Path): void {
    for (const key of keysOf(was, read, now)) {
      const [stored, output, next] = [childOf(was, key), childOf(read, key), childOf(now, key)];
      if (stored !== ABSENT && output === ABSENT) this.hidden.push({ path: [...path, key], value: stored });
      if (output === ABSENT && next === ABSENT) continue;
      if (output === ABSENT || next === ABSENT) this.changed.push([...path, key]);
      else if (!isUntouched(stored, output, next)) this.#compare(stored, output, next, [...path, key]);
    }
  }

  #compareItems(was: Items, read: Items, now: Items, path: Path): void {
    const { origins, hasKey } = matchItems(this.diff, [...read], [...now]);
    for (const [index, next] of now.entries()) {
      const origin = origins.get(index);
      if (origin === undefined) this.changed.push([...path, index]);
      else this.#compare(was[origin], read[origin], next, [...path, index]);
    }
    if (origins.size === now.length) return;
    // An item that seems removed may instead have been changed into one that seems new.
    const kept = new Set(origins.values());
    for (const [index, output] of read.entries()) {
      if (kept.has(index) || (hasKey && (origins.has(index) || index >= now.length))) continue;
      if (this.diff.differences(was[index], output).some(({ changedTo }) => changedTo === ABSENT))
        this.unmatched.push(path);
    }
  }
}

function isList(container: Container | undefined): container is Container & { kind: 'array' } {
  return container?.kind === 'array';
}

function isUntouched(stored: unknown, output: unknown, next: unknown): boolean {
  return Object.is(output, next) && isSamePlainData(stored, output);
}

type Items = readonly unknown[];

/** Maps the index of an item in the new array to its index in the old one. */
type Origins = Map<number, number>;

/** Matches items by a field that identifies them, if there is one, and otherwise by equality. */
function matchItems(diff: ValueDiff, old: Items, next: Items): { origins: Origins; hasKey: boolean } {
  const byKey = matchByKeyField(diff, old, next);
  if (byKey !== undefined) return { origins: byKey, hasKey: true };
  const [before, after] = [old, next].map((items) => items.map((item) => diff.fingerprint(item) ?? Symbol()));
  const origins: Origins = new Map();
  for (const [index, item] of after!.entries()) if (before![index] === item) origins.set(index, index);
  const moved = Map.groupBy(
    before!.keys().filter((index) => !origins.has(index)),
    (index) => before![index],
  );
  for (const [index, item] of after!.entries()) {
    const origin = origins.has(index) ? undefined : moved.get(item)?.shift();
    if (origin !== undefined) origins.set(index, origin);
  }
  return { origins, hasKey: false };
}

/**
 * A key field has a different value in every item. Of several, `id` wins. Otherwise the one with the most matches wins,
 * unless another contradicts it.
 */
function matchByKeyField(diff: ValueDiff, old: Items, next: Items): Origins | undefined {
  const [before, after] = [old, next].map((items) => items.map((item) => diff.containerOf(item)));
  const keyOf = (value: unknown): unknown => (isObject(value) ? diff.fingerprint(value) : value);
  const indexesBy = (items: (Container | undefined)[], field: unknown): Map<unknown, number> =>
    new Map(items.map((item, index) => [item && keyOf(childOf(item, field)), index]));
  const matches: Origins[] = [];
  for (const field of before![0] === undefined ? [] : keysOf(before![0])) {
    const [from, to] = [indexesBy(before!, field), indexesBy(after!, field)];
    if (from.size < old.length || to.size < next.length || from.has(undefined)) continue;
    const origins: Origins = new Map();
    for (const [value, index] of to) if (from.has(value)) origins.set(index, from.get(value)!);
    if (field === 'id') return origins;
    if (origins.size > 0) matches.push(origins);
  }
  const [best] = matches.sort((one, other) => other.size - one.size);
  const isContradicted = matches.some(
    (other) => other.size === best!.size && other.entries().some(([index, origin]) => best!.get(index) !== origin),
  );
  return isContradicted ? undefined : best;
}
