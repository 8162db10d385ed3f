/** Every type of docs/sdk/values.md keeps its class, at any depth and on every read path. */
import { deepStrictEqual } from 'node:assert';
import test from 'ava';
import type { Client } from '../../../src/index.js';
import { fc } from '../../property-testing.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';

const VIEWS = [
  ...[Int8Array, Uint8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array],
  ...[Float32Array, Float64Array, BigInt64Array, BigUint64Array, DataView],
] as (new (buffer: ArrayBuffer) => ArrayBufferView)[];
const ERRORS = [Error, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError];

/** One value of each type that contains no other value. */
function leaves(byte: number): unknown[] {
  const memory = (): ArrayBuffer => new Uint8Array(16).fill(byte).buffer;
  const binary = [Buffer.of(byte), Buffer.alloc(0), Buffer.alloc(300, byte), memory()];
  const others = [null, undefined, true, 'text', 1.5, NaN, -Infinity, 7n, 2n ** 80n, new Date(byte), /a+/gi];
  return [...binary, ...VIEWS.map((View) => new View(memory())), ...others, ...ERRORS.map((Class) => new Class('m'))];
}

const CONTAINERS: Record<string, (item: unknown) => unknown> = {
  array: (item) => [item],
  object: (item) => ({ item }),
  'large object': (item) => ({ item, padding: 'x'.repeat(20_000) }),
  'map key': (item) => new Map([[item, 1]]),
  'map value': (item) => new Map([[1, item]]),
  set: (item) => new Set([item]),
  cause: (cause) => new TypeError('m', { cause }),
  'error field': (item) => Object.assign(new Error('m'), { item }),
  'aggregate error': (item) => new AggregateError([item], 'm'),
};

async function first<T extends { readonly value: unknown }>(items: AsyncIterable<T>): Promise<unknown> {
  for await (const { value } of items) return value;
  throw new Error('there is no item');
}

/** Stores the value, and returns what each read path gives. */
async function readBack(db: Client, key: string, value: unknown): Promise<Record<string, unknown>> {
  const [cache, all, range] = [db.nearCache!, db.collection(''), { prefix: key }];
  const watch = db.watch({ key });
  await watch.begun;
  await db.put(key, value);
  const read: Record<string, unknown> = { watch: await first(watch) };
  read['cached write'] = (await cache.get(key)).value;
  cache.invalidate(key);
  const [fetched, shared] = await Promise.all([cache.get(key), cache.get(key)]);
  Object.assign(read, { 'cache miss': fetched.value, 'shared read': shared.value, fresh: cache.fresh(key)?.value });
  read['revalidated'] = (await cache.get(key, { maxAgeMs: 0 })).value;
  read['session'] = (await db.session().get(key)).value;
  read['snapshot'] = (await db.snapshot([key]))[0].value;
  for (const [name, store] of Object.entries({ client: db, collection: all as unknown as Client })) {
    read[`${name} get`] = (await store.get(key)).value;
    read[`${name} getMany`] = (await store.getMany([key]))[0]!.result.value;
    read[`${name} scan`] = await first(store.scan(range));
    read[`${name} page`] = (await store.page(range)).items[0]!.value;
    read[`${name} watch snapshot`] = await first(store.watch({ key, snapshot: true }));
    const unchanged = await store.update(key, (current) => void (read[`${name} update`] = current));
    read[`${name} update result`] = unchanged.value;
  }
  await db.transaction(async (tx) => {
    read['transaction'] = (await tx.get(key)).value;
    read['transaction collection'] = (await tx.collection(all).get(key)).value;
    tx.put(key, read['transaction']);
    read['own write'] = (await tx.get(key)).value;
  });
  await Promise.all([db.update(key, (current) => current), db.update(key, (current) => (read['batched'] = current))]);
  return { ...read, rewritten: (await db.get(key)).value };
}

/** `deepStrictEqual` compares prototypes, and this also compares the parts of errors that older Node versions skip. */
function assertSame(actual: unknown, expected: unknown, path: string): void {
  deepStrictEqual(partsOf(actual), partsOf(expected), `${path} returned another value or class`);
}

function partsOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Error) {
    const { cause, errors, item } = value as Partial<AggregateError> & { item?: unknown };
    return [value.constructor, value.message, partsOf([cause, errors, item])];
  }
  if (value instanceof Map || value instanceof Set || Array.isArray(value))
    return [value.constructor, [...(value as Iterable<unknown>)].map(partsOf)];
  return value.constructor === Object ? [Object, partsOf(Object.entries(value))] : value;
}

test('each supported type keeps its class at any depth, on every read path', async (t) => {
  const db = await clientOf(t, await sharedCluster({ nodes: 1 }), {
    nearCache: { maxAgeMs: 600_000 },
    timeoutMs: 30_000,
  });
  const nesting = fc.array(fc.constantFrom(...Object.keys(CONTAINERS)), { maxLength: 6 });
  let count = 0;
  const property = fc.property(nesting, fc.nat(100), async (containers, byte) => {
    const value = containers.reduce<unknown>((item, name) => CONTAINERS[name]!(item), leaves(byte));
    for (const [path, read] of Object.entries(await readBack(db, `${(count += 1)}/`, value)))
      assertSame(read, value, path);
  });
  const examples = Object.keys(CONTAINERS).map((name): [string[], number] => [[name], 1]);
  await t.notThrowsAsync(fc.assert(property, { numRuns: examples.length + 6, examples, endOnFailure: true }));
});
