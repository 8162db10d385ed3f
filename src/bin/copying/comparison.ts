/** Compares the keys, values and expiry times of two stores for `fulcrum copy --verify`. */
import { isDeepStrictEqual } from 'node:util';
import { compareKeys } from '../../core/scan/key-range.js';
import { JsonSizeBudget, toExactJson } from '../../core/values/json-value.js';
import type { Client, GetResult } from '../../index.js';

const BATCH_KEYS = 256;
/** Tolerance when comparing expiry times, to allow for clock skew and copy latency. */
const EXPIRY_TOLERANCE_MS = 5_000;

interface Comparison {
  compared: number;
  /** Keys that exist only in the source. `extra` lists keys that exist only in the destination. */
  readonly missing: readonly string[];
  readonly extra: readonly string[];
  readonly different: readonly string[];
}

/**
 * The result of comparing one key. `absent` means that the key was listed but has no value in either store, for example
 * because a failing transaction had only locked it.
 */
type KeyComparison = 'same' | 'absent' | 'missing' | 'extra' | 'different';

/** Compares all keys, then rechecks the mismatches, because a change may have been in flight. */
export async function compareStores(
  from: Client,
  to: Client,
  onProgress: (compared: number) => void,
): Promise<Comparison> {
  const doubtful: string[] = [];
  let compared = 0;
  for await (const keys of inBatches(keysOfBoth(from, to))) {
    const findings = await compareBatch(from, to, keys);
    doubtful.push(...keys.filter((_, index) => findings[index] !== 'same' && findings[index] !== 'absent'));
    onProgress((compared += findings.filter((finding) => finding !== 'absent').length));
  }
  const found: Record<KeyComparison, string[]> = { same: [], absent: [], missing: [], extra: [], different: [] };
  for await (const keys of inBatches(doubtful)) {
    const findings = await compareBatch(from, to, keys);
    for (const [index, key] of keys.entries()) found[findings[index]!].push(key);
  }
  const { missing, extra, different } = found;
  return { compared, missing, extra, different };
}

async function compareBatch(from: Client, to: Client, keys: readonly string[]): Promise<KeyComparison[]> {
  const [here, there] = await Promise.all([from, to].map((store) => store.getMany(keys, { level: 'QUORUM' })));
  return keys.map((_, index) => compareReads(here![index]!.result, there![index]!.result));
}

function compareReads(here: GetResult, there: GetResult): KeyComparison {
  if (here.found !== there.found) return here.found ? 'missing' : 'extra';
  if (!here.found) return 'absent';
  return isSameContent(here, there) ? 'same' : 'different';
}

type Content = Pick<GetResult, 'value' | 'expiresAtMs'>;

export function isSameContent(here: Content, there: Content): boolean {
  const [expiry, copied] = [here.expiresAtMs ?? Infinity, there.expiresAtMs ?? Infinity];
  const isAsLong = expiry === copied || Math.abs(expiry - copied) <= EXPIRY_TOLERANCE_MS;
  // isDeepStrictEqual takes any two Temporal objects of one type for equal.
  const [one, other] = [here, there].map(({ value }) => toExactJson(value, new JsonSizeBudget(Infinity)));
  return isAsLong && isDeepStrictEqual(one, other);
}

/** Yields the sorted union of both stores' keys. */
async function* keysOfBoth(from: Client, to: Client): AsyncGenerator<string> {
  const [here, there] = [keysOf(from), keysOf(to)];
  let [one, other] = await Promise.all([here.next(), there.next()]);
  while (one.done !== true || other.done !== true) {
    const order = one.done === true ? 1 : other.done === true ? -1 : compareKeys(one.value, other.value);
    yield (order <= 0 ? one.value : other.value) as string;
    if (order <= 0) one = await here.next();
    if (order >= 0) other = await there.next();
  }
}

async function* keysOf(store: Client): AsyncGenerator<string, void> {
  for await (const keys of store.listKeys()) yield* keys;
}

async function* inBatches(keys: AsyncIterable<string> | Iterable<string>): AsyncGenerator<readonly string[]> {
  let group: string[] = [];
  for await (const key of keys) {
    group.push(key);
    if (group.length < BATCH_KEYS) continue;
    yield group;
    group = [];
  }
  if (group.length > 0) yield group;
}
