/** A value either reads back with the same content, or its write is refused with the path of the part at fault. */
/// <reference lib="esnext.temporal" />
import { deepStrictEqual } from 'node:assert';
import { EventEmitter } from 'node:events';
import { readFileSync } from 'node:fs';
import { inspect } from 'node:util';
import { runInNewContext } from 'node:vm';
import test from 'ava';
import { Packr } from 'msgpackr';
import { ServerValueCodec } from '../../../src/adapters/wire/server-value-codec.js';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { deepCopy } from '../../../src/client/calls/copy-arguments.js';
import { parseJson } from '../../../src/core/values/json-text.js';
import { fromJson, toExactJson, toJson } from '../../../src/core/values/json-value.js';
import { fc } from '../../property-testing.js';

const codec = new MsgpackValueCodec();
const RUNS = { numRuns: 300 };

function roundTrip(value: unknown, reader = codec): unknown {
  const { bytes, encoding } = codec.encode(value);
  return reader.decode(bytes, encoding);
}

type Container = readonly [step: string, wrap: (item: unknown) => unknown];
const CONTAINERS: readonly Container[] = [
  ['.a', (a) => ({ before: 'text', a, after: 'text' })],
  ['["a b"]', (item) => ({ 'a b': item, 7: 'text' })],
  ['[1]', (item) => ['text', item]],
  ['.values()[1]', (item) => new Set(['text', item])],
  ['.keys()[0]', (item) => new Map<unknown, unknown>().set(item, 'text').set('key', 1)],
  ['.values()[0]', (item) => new Map([['key', item]])],
  ['.cause', (cause) => new Error('text', { cause })],
  ['.detail', (detail) => Object.assign(new Error('text'), { code: 'text', detail })],
];
const containers = fc.array(fc.constantFrom(...CONTAINERS), { maxLength: 4 });
const inside = (around: readonly Container[], item: unknown): unknown =>
  around.reduceRight((inner, [, wrap]) => wrap(inner), item);

const hidden = <T extends object>(object: T, name: PropertyKey, value: unknown): T =>
  Object.defineProperty(object, name, { value });
const errorWith = (fields: object): Error => Object.assign(new Error('x'), fields);
const secrets = new WeakMap<object, number>();
const SECRET = Symbol('secret');

class Money {
  /** Holds the amount, and isn't readable from outside. */ readonly #cents = 1;
  currency = 'EUR';

  format(): string {
    return `${this.#cents} ${this.currency}`;
  }
}

class CompiledMoney {
  currency = 'EUR';

  constructor(cents: number) {
    secrets.set(this, cents);
  }

  get cents(): number {
    return secrets.get(this) ?? 0;
  }
}

class Tagged {
  id = 1;

  get secret(): unknown {
    return Reflect.get(this, SECRET);
  }
}

class Wrapper {
  readonly #content: unknown;

  constructor(content: unknown) {
    this.#content = content;
  }

  toJSON(): unknown {
    return this.#content;
  }
}

function withPrivateField(Base: new () => object): object {
  return new (class extends Base {
    readonly #limit = 1;

    limit(): number {
      return this.#limit;
    }
  })();
}

const inheriting = (prototype: object): object => Object.assign(Object.create(prototype) as object, { name: 'Ada' });
const WITH_OWN_FIELDS = [
  [1],
  new Map(),
  new Set(),
  new Date(5),
  /a/,
  new ArrayBuffer(1),
  Buffer.of(1),
  Int16Array.of(1),
];
const DAY = Temporal.PlainDate.from('2027-01-09');

/** Each value, and what its refusal says after the path. */
const LOSSY: readonly (readonly [unknown, RegExp])[] = [
  [new Money(), /private field #cents.*toJSON/],
  [new (class extends Money {})(), /private field #cents/],
  ...[Map, Array, Error, Date].map((Base) => [withPrivateField(Base), /private field #limit/] as const),
  [new CompiledMoney(5), /getter "cents".*toJSON/],
  [hidden(new Tagged(), SECRET, 1), /getter "secret"/],
  [inheriting({ role: 'guest' }), /inherited field "role"/],
  [inheriting(Object.assign(Object.create(null) as object, { role: 'guest' })), /inherited field "role"/],
  [inheriting(Object.defineProperty({}, 'role', { get: () => 'guest', enumerable: true })), /"role"/],
  [hidden({ a: 1 }, 'b', 2), /non-enumerable field "b"/],
  [hidden(inheriting({}), 'b', 2), /non-enumerable field "b"/],
  [hidden(new Map(), 'b', 2), /field "b"/],
  ...[{ a: 1 }, inheriting({}), new Error('x'), ...WITH_OWN_FIELDS.map((value) => structuredClone(value))].map(
    (value) => [Object.assign(value, { [SECRET]: 1 }), /Symbol\(secret\)/] as const,
  ),
  ...[...WITH_OWN_FIELDS, new DataView(new ArrayBuffer(1)), new Array(1), DAY.add({ days: 1 })].map(
    (value) => [Object.assign(value, { total: 9 }), /extra field "total"/] as const,
  ),
  [/(?<year>\d+)/.exec('2027-01'), /extra field "index"/],
  [Object('text'), /internal content/],
  [Object.assign(new WeakMap(), { id: 1 }), /internal content/],
  [Object.assign(new WeakRef(DAY), { id: 1 }), /internal content/],
  [Object.assign(Promise.resolve(), { id: 1 }), /await it/],
  [new Set([new Wrapper(1), new Wrapper(1)]), /same form/],
  [new Set([DAY, DAY.toJSON()]), /same form/],
  [errorWith({ retry: () => 1 }), /^\.retry: a function/],
  [errorWith({ toJSON: () => ({ transform: () => 1 }) }), /^\.toJSON\(\)\.transform: a function/],
];

test('a value that would lose content is refused, with the path of the part and a remedy', async (t) => {
  for (const [part, problem] of LOSSY) {
    const property = fc.property(containers, (around) => {
      const path = `value${around.map(([step]) => step).join('')}`;
      const { message } = t.throws(() => codec.encode(inside(around, part)), undefined, inspect(part));
      t.is(message.slice(0, path.length), path);
      t.regex(message.slice(path.length), problem);
      t.regex(message, /^value\S*( b\S*)*: .+[.:] \w+ /);
    });
    await fc.assert(property, { numRuns: 10 });
  }
});

test('the copy that an asynchronous schema validates is refused like the original', (t) => {
  for (const [part, problem] of LOSSY.filter(([value]) => !ArrayBuffer.isView(value)))
    t.regex(t.throws(() => codec.encode(deepCopy(part)), undefined, inspect(part)).message.slice(5), problem);
});

class Row {
  static readonly #table = 'rows';
  first = 'Ada';

  get color(): string {
    // { #fff; }
    return `${this.#shade()}; #fff; ${Row.#table}`;
  }

  get tags(): string[] {
    return [];
  }

  get readAtNs(): bigint {
    return process.hrtime.bigint();
  }

  get lazyRelation(): never {
    process.exitCode = this.first.length;
    throw new Error('a getter that depends on a field must not run');
  }

  #shade(): string {
    return this.first + '; #000;';
  }
}

test('an object whose content is all in public fields reads back as a plain object', (t) => {
  for (const value of [
    new Row(),
    Object.assign(Object.create(null) as object, { a: 1 }),
    inheriting({ greet: () => 'hello', name: 'shadowed', unset: undefined }),
    runInNewContext('({ a: 1 })') as object,
    hidden({ a: 1 }, Symbol('marker'), true),
    hidden(hidden({ a: 1 }, 'save', Date.now), 'unset', undefined),
    process.env,
  ])
    t.deepEqual(roundTrip(value), { ...value });
  t.is(process.exitCode, undefined);
  t.deepEqual(roundTrip(['a1b2'.match(/\d/g), new Wrapper(1), hidden([1], Symbol('marker'), 1)]), [['1', '2'], 1, [1]]);
});

test('the errors of Node.js keep their fields', (t) => {
  for (const fail of [
    () => readFileSync(''),
    () => new URL(''),
    () => Buffer.alloc(-1),
    () => deepStrictEqual(1, 2),
    () => new EventEmitter().emit('error', 1),
    () => AbortSignal.abort().throwIfAborted(),
  ]) {
    const error = t.throws(fail, { any: true }) as Error;
    t.like(roundTrip(error), {
      ...Object.fromEntries(Object.entries(error)),
      name: error.name,
      message: error.message,
    });
  }
  t.like(roundTrip(new SuppressedError(1, 2, 'both')), { name: 'SuppressedError', error: 1, suppressed: 2 });
});

const zoned = fc
  .tuple(
    fc.oneof(fc.bigInt(-(5n * 10n ** 18n), 5n * 10n ** 18n), fc.bigInt(-(8n * 10n ** 21n), 8n * 10n ** 21n)),
    fc.constantFrom('UTC', 'Europe/Paris', 'Africa/Monrovia', '-03:30'),
    fc.constantFrom('iso8601', 'iso8601', 'hebrew', 'japanese'),
  )
  .map((parts) => new Temporal.ZonedDateTime(...parts));
const duration = fc
  .tuple(fc.array(fc.oneof(fc.constant(0), fc.nat(5_000)), { minLength: 10, maxLength: 10 }), fc.boolean())
  .map(([units, isNegative]) => new Temporal.Duration(...units.map((unit) => (isNegative ? -unit : unit))));
const temporal = fc.oneof(
  duration,
  zoned,
  zoned.chain((time) => {
    const date = time.toPlainDate();
    const plain = [date, date.toPlainYearMonth(), date.toPlainMonthDay(), time.toPlainTime(), time.toPlainDateTime()];
    return fc.constantFrom<{ toJSON(): string }>(time.toInstant(), ...plain);
  }),
);

/** Replaces each Temporal object with its class and all its properties, because deepStrictEqual sees none of them. */
function comparable(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  const tag = Object.prototype.toString.call(value);
  if (value instanceof Map || value instanceof Set) return [tag, [...value].map(comparable)];
  const isTemporal = tag.includes('Temporal');
  const names = Object.getOwnPropertyNames(isTemporal ? Object.getPrototypeOf(value) : value);
  const fields = names.filter((name) => name !== 'stack' && name !== 'hoursInDay').sort();
  return [tag, fields.map((name) => [name, comparable(Reflect.get(value, name))]).filter(([, v]) => v !== undefined)];
}

const binary = fc.uint8Array().chain((bytes) => fc.constantFrom(bytes, Buffer.from(bytes)));

test('Temporal objects and binary classes read back the same from the SDK, a server and an export', async (t) => {
  const items = fc.array(fc.tuple(containers, fc.oneof(temporal, temporal, binary)), { minLength: 1, maxLength: 3 });
  const list = items.map((all) => all.map(([around, item]) => inside(around, item)));
  const property = fc.property(fc.oneof(list, temporal), (value) => {
    const served = roundTrip(value, new ServerValueCodec());
    const imported = fromJson(parseJson(JSON.stringify(toExactJson(served))));
    for (const read of [roundTrip(value), served, roundTrip(served), roundTrip(imported)])
      deepStrictEqual(comparable(read), comparable(value));
    deepStrictEqual(toJson(roundTrip(fromJson(toJson(served)))), toJson(served));
  });
  await t.notThrowsAsync(fc.assert(property, RUNS));
});

test('a reader that skips the trailer reads a Temporal object as its text', (t) => {
  const { bytes } = codec.encode({ day: DAY, foreign: runInNewContext('Temporal.PlainTime.from("10:00")') as unknown });
  t.deepEqual(new Packr({ moreTypes: true }).unpack(bytes), { day: '2027-01-09', foreign: '10:00:00' });
});

test('JSON has one tag for bytes, which is stored as a Buffer', (t) => {
  const json = toJson([Buffer.of(1), Uint8Array.of(1)]);
  t.deepEqual(json, [{ $bytes: 'AQ==' }, { $bytes: 'AQ==' }]);
  t.deepEqual(roundTrip(fromJson(json)), [Buffer.of(1), Buffer.of(1)]);
});
