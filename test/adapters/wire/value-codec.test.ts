import { deepStrictEqual } from 'node:assert';
import { runInNewContext } from 'node:vm';
import test from 'ava';
import { Packr } from 'msgpackr';
import { ServerValueCodec } from '../../../src/adapters/wire/server-value-codec.js';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { parseJson } from '../../../src/core/values/json-text.js';
import { fromJson, toExactJson, toJson } from '../../../src/core/values/json-value.js';
import { fc } from '../../property-testing.js';

const codec = new MsgpackValueCodec();
/** The codec of release 0.1.0. */
const released = new Packr({ moreTypes: true, useBigIntExtension: true, copyBuffers: true, structuredClone: false });
const RUNS = { numRuns: 400 };

function roundTrip(value: unknown): unknown {
  const { bytes, encoding } = codec.encode(value);
  return codec.decode(bytes, encoding);
}

type Class = new (...args: unknown[]) => object;
/** Builds an instance of a built-in class by name. */
type Make = (name: string, ...args: unknown[]) => object;
type Recipe = (make: Make, withErrorFields: boolean) => unknown;

const foreignGlobal = runInNewContext('globalThis') as Record<string, Class>;
const localGlobal = globalThis as unknown as Record<string, Class>;
const local: Make = (name, ...args) => new localGlobal[name]!(...args);
const MAKERS: Record<string, Make> = {
  'built-in classes': local,
  'another realm': (name, ...args) => new foreignGlobal[name]!(...args),
  subclasses: (name, ...args) => (name === 'Object' ? {} : new (class extends localGlobal[name]! {})(...args)),
};

const text = fc.string({ unit: 'binary' });
const fieldName = fc
  .oneof(text, fc.constantFrom('code', 'constructor', 'toJSON', 'hasOwnProperty', '0', '$map'))
  .filter((name) => name !== '__proto__');
const VIEWS = ['Uint8Array', 'Uint8ClampedArray', 'Int16Array', 'Float64Array', 'BigUint64Array', 'DataView'];
const primitive = fc.oneof(
  text,
  fc.integer(),
  fc.double().filter((n) => !Object.is(n, -0)),
  fc.bigInt(),
  fc.constantFrom(null, undefined, true),
);
const leaf = fc.oneof(
  primitive.map(
    (value): Recipe =>
      () =>
        value,
  ),
  fc.date({ noInvalidDate: true }).map(
    (date): Recipe =>
      (make) =>
        make('Date', date.getTime()),
  ),
  fc.constantFrom('', 'gi').map(
    (flags): Recipe =>
      (make) =>
        make('RegExp', 'a+', flags),
  ),
  fc.nat(8).map(
    (length): Recipe =>
      (make) =>
        make('ArrayBuffer', length),
  ),
  fc.tuple(fc.constantFrom(...VIEWS), fc.uint8Array({ minLength: 24, maxLength: 24 })).map(
    ([name, { buffer }]): Recipe =>
      (make) =>
        make(name, buffer, 8),
  ),
);

function recipes(depth: number): fc.Arbitrary<Recipe> {
  if (depth === 0) return leaf;
  const child = recipes(depth - 1);
  const kinds = fc.constantFrom('Object', 'Array', 'Map', 'Set', 'Error', 'RangeError');
  const container = fc
    .tuple(kinds, text, fc.array(fc.tuple(fieldName, child), { maxLength: 4 }))
    .map(([kind, message, children]): Recipe => (make, withErrorFields) => {
      const entries = children.map(([name, recipe]) => [name, recipe(make, withErrorFields)] as const);
      const items = entries.map(([, item]) => item);
      if (kind === 'Object') return Object.assign(make(kind), Object.fromEntries(entries));
      if (kind === 'Array') return Object.assign(make(kind), items);
      if (kind === 'Map')
        return make(
          kind,
          items.map((item, index) => [item, items.at(index - 1)]),
        );
      if (kind === 'Set') return make(kind, items);
      return Object.assign(
        make(kind, message, { cause: items[0] }),
        withErrorFields ? Object.fromEntries(entries) : {},
      );
    });
  return fc.oneof(leaf, { arbitrary: container, weight: 3 });
}

for (const [title, make] of Object.entries(MAKERS)) {
  test(`generated values of ${title} round-trip, also through JSON, and release 0.1.0 reads them`, async (t) => {
    const property = fc.property(recipes(3), (recipe) => {
      const { bytes, encoding } = codec.encode([recipe(make, true)]);
      const read = codec.decode(bytes, encoding);
      deepStrictEqual(read, [recipe(local, true)]);
      const served = new ServerValueCodec().decode(bytes, encoding);
      deepStrictEqual(served, read);
      deepStrictEqual(roundTrip(served), read);
      deepStrictEqual(roundTrip(fromJson(parseJson(JSON.stringify(toExactJson(read))))), read);
      deepStrictEqual(released.unpack(bytes), [recipe(local, false)]);
    });
    await t.notThrowsAsync(fc.assert(property, RUNS));
  });
}

test('plain data has the same bytes as in release 0.1.0, so that a retry across versions matches', (t) => {
  const shapes = Array.from({ length: 200 }, (_, index) => ({ [`field${index % 90}`]: index }));
  const value = { shapes, others: [new Date(5), new Map([[1, 2n]]), Buffer.of(1), Float32Array.of(1), new Error('x')] };
  t.deepEqual(codec.encode(value).bytes, released.pack(value));
  t.deepEqual(roundTrip(shapes), shapes);
});

test('a nested Buffer and a nested Uint8Array keep their classes, whichever class holds the stored bytes', (t) => {
  const value = [{ buffer: Buffer.of(1), array: Uint8Array.of(2) }, new Map([[Buffer.of(3), Buffer.alloc(2_000)]])];
  const frame = Uint8Array.from([0, ...released.pack(value), 0]);
  for (const bytes of [frame.subarray(1, -1), Buffer.from(frame.buffer, 1, frame.length - 2)])
    for (const reader of [codec, new ServerValueCodec()])
      t.notThrows(() => deepStrictEqual(reader.decode(bytes, 'msgpack'), value));
});

test('a Uint8Array of another realm is stored as raw bytes', (t) => {
  t.deepEqual(codec.encode(runInNewContext('Uint8Array.of(1)')), { bytes: Buffer.of(1), encoding: 'bytes' });
});

test('errors with special classes and names keep their content', (t) => {
  const all = new AggregateError([Object.assign(new Error('a'), { code: 'E1' })], 'all failed', { cause: 1 });
  for (const read of [roundTrip(all), roundTrip(fromJson(toJson(all)))] as AggregateError[]) {
    t.true(read instanceof AggregateError);
    t.deepEqual([read.message, read.cause, read.errors], ['all failed', 1, all.errors]);
  }
  t.like(released.unpack(codec.encode(all).bytes), { message: 'all failed' });
  t.like(roundTrip(new DOMException('m', 'AbortError')), { name: 'AbortError', message: 'm', code: 20 });
  t.like(roundTrip(Object.assign(new Error('m'), { name: 'toString' })), { name: 'toString', message: 'm' });
});

class Wrapper {
  constructor(private readonly content: unknown) {}

  toJSON(): unknown {
    return this.content;
  }
}

test('a class instance is stored as its toJSON result or its fields, and the argument is not modified', (t) => {
  const value = Object.freeze([
    new URL('http://localhost/'),
    new Wrapper(runInNewContext('new Date(5)')),
    new (class {
      x = 1;
    })(),
  ]);
  t.deepEqual(roundTrip(value), ['http://localhost/', new Date(5), { x: 1 }]);
});

test('a value that encoding would alter is rejected, and later values still encode correctly', (t) => {
  for (const [value, message] of [
    [{ a: 1, __keys__: 2 }, /__keys__/],
    [Object(1), /Number has no fields/],
    [runInNewContext('Promise.resolve()'), /await it/],
    [new URLSearchParams('a=1'), /no fields/],
    [new Wrapper('\ud800'), /surrogate/],
    [new Wrapper(undefined), /undefined is not a value/],
    [new Array(2 ** 31), /at most 1048576 bytes/],
  ] as [unknown, RegExp][]) {
    t.throws(() => codec.encode(value), { message });
    t.deepEqual(roundTrip({ a: 1 }), { a: 1 });
  }
});
