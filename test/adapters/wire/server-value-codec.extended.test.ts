import { deepStrictEqual } from 'node:assert';
import test from 'ava';
import { Packr } from 'msgpackr';
import { jsonFromStored, storedFromJson } from '../../../src/adapters/grpc/unary/unary-json.js';
import { ServerValueCodec } from '../../../src/adapters/wire/server-value-codec.js';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { fromValueText } from '../../../src/console/keys/value-text.js';
import { NESTING_MAX } from '../../../src/core/defaults.js';
import { toJson } from '../../../src/core/values/json-value.js';
import { decodeBody } from '../../../src/edge/gateway/body-codec.js';
import { COLLIDING_KEYS, COSTLY_PATTERN, COSTLY_VALUES, TRAILING_BYTE } from './costly-values.js';

const [sdk, server] = [new MsgpackValueCodec(), new ServerValueCodec()];
const many = <T>(length: number, make: (index: number) => T): T[] => Array.from({ length }, (_, index) => make(index));
const nested = (wrap: (inner: unknown) => unknown): unknown => many(NESTING_MAX, () => 0).reduce<unknown>(wrap, null);

for (const [name, stored, message] of COSTLY_VALUES) {
  test(`a JSON read refuses a value with ${name}`, (t) => {
    t.throws(() => jsonFromStored(stored), { code: 'INVALID_ARGUMENT', message });
  });
}

test('the SDK refuses trailing bytes without printing the value, and decodes the next value', (t) => {
  t.throws(() => sdk.decode(TRAILING_BYTE, 'msgpack'), { message: 'extra bytes follow the value' });
  t.is(sdk.decode(Uint8Array.of(0x40), 'msgpack'), 0x40);
});

test('every server refuses costly JSON input', (t) => {
  for (const json of [{ $regexp: COSTLY_PATTERN }, { $set: toJson(COLLIDING_KEYS) }]) {
    const [text, message] = [JSON.stringify(json), /Unicode classes|hash collisions/];
    t.throws(() => storedFromJson(Buffer.from(text)), { message });
    t.throws(() => decodeBody(Buffer.from(text), { 'content-type': 'application/json' }), { message });
    t.throws(() => fromValueText({ format: 'json', text }), { message });
  }
});

const ORDINARY: Record<string, () => unknown> = {
  rows: () => many(25_000, (id) => ({ id, customerName: `é ${id}`, createdAt: new Date(id), total: 100 - id / 3 })),
  shapes: () => many(20_000, (id) => ({ [`field${id % 300}`]: { [id % 500]: id } })),
  text: () => `\ufeff${'"\n'.repeat(500_000)}`,
  numbers: () => many(1_000_000, (index) => index % 60),
  'Map entries': () => new Map(many(150_000, (id) => [id, true])),
  patterns: () => many(1_000, (id) => new RegExp(`\\p{L}/${id}`, 'u')),
  'nested Sets': () => nested((inner) => new Set([inner])),
  'nested errors': () => nested((cause) => new Error('failed', { cause })),
};

for (const [name, make] of Object.entries(ORDINARY)) {
  test(`a large value of ${name} is read as JSON`, (t) => {
    const value = make();
    t.true(Buffer.from(JSON.stringify(toJson(value))).equals(jsonFromStored(sdk.encode(value).bytes)));
  });
}

test("a server reads msgpackr's other layouts as the SDK does", (t) => {
  const value = many(6_000, (id) => ({ [`f${id % 150}`]: `text ${id}`, other: `déjà vu ${id}`, count: id % 200 }));
  const errors = [7, ['a', 'b'], { a: 1 }, null].map((message) => Object.assign(new Error(), { message }));
  for (const options of [{ useRecords: false }, { bundleStrings: true }, { maxOwnStructures: 500 }]) {
    const bytes = new Packr({ moreTypes: true, ...options }).pack([value, errors]);
    t.notThrows(() => deepStrictEqual(server.decode(bytes, 'msgpack'), sdk.decode(bytes, 'msgpack')));
  }
});
