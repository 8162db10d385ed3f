import { Readable } from 'node:stream';
import test from 'ava';
import { MsgpackValueCodec } from '../../src/adapters/wire/value-codec.js';
import type { Json } from '../../src/core/values/json-text.js';
import { fromJson, toExactJson } from '../../src/core/values/json-value.js';
import { parseRecord } from '../../src/bin/importing/json-record-parser.js';
import { pairOf } from '../../src/bin/importing/key-value-pairs.js';
import { formatLine, linesOf, type Line, type KeyValuePair } from '../../src/bin/ndjson.js';
import { EXIT, exitCodeOf } from '../../src/bin/terminal/exit-codes.js';
import { FulcrumError, type ErrorCode } from '../../src/core/errors.js';
import { fc } from '../property-testing.js';

const codec = new MsgpackValueCodec();

function parseLine(line: string): KeyValuePair {
  const context = { isForeign: false, warn: (): void => undefined };
  return pairOf(parseRecord(line, context), {}, context);
}

function throughJson(value: unknown): unknown {
  return fromJson(JSON.parse(JSON.stringify(toExactJson(value))) as Json);
}

test('any JSON value round-trips, including one that looks like a tagged value', async (t) => {
  const marked = fc.constantFrom('$bytes', '$date', '$map', '$object', '$undefined');
  const value = fc.oneof(fc.jsonValue(), fc.dictionary(marked, fc.jsonValue(), { maxKeys: 1 }));
  await fc.assert(fc.property(value, (json) => t.deepEqual(throughJson(json), json)));
});

test('types that JSON cannot represent round-trip as tagged values', (t) => {
  for (const value of [
    new Uint8Array([0, 255, 128]),
    new Date('2026-01-02T03:04:05.678Z'),
    12345678901234567890n,
    NaN,
    -Infinity,
    -0,
    new Map<unknown, unknown>([[1, new Set(['a', undefined])]]),
    { nested: [new Uint8Array(0)] },
    new Date(NaN),
    new Float64Array([0.1, -0]),
    { big: new BigInt64Array([-1n]) },
    new Uint8Array([1, 2]).buffer,
    new DataView(new ArrayBuffer(3)),
    /a"b/giu,
    [new TypeError('wrong', { cause: new Set([1]) })],
  ]) {
    // Encode and decode the value as a client would, because decoding is what restores Error subclasses.
    const { bytes, encoding } = codec.encode(throughJson(value));
    t.deepEqual(codec.decode(bytes, encoding), codec.decode(codec.encode(value).bytes, encoding));
  }
});

test('a malformed tagged value is rejected', (t) => {
  for (const json of [
    { $bytes: 'no base64!' },
    { $bytes: 1 },
    { $date: 'x' },
    { $bigint: '1.5' },
    { $map: [1] },
    { $set: 1 },
    { $buffer: ['Function', 'AA=='] },
    { $buffer: ['Float64Array', 'AA=='] },
    { $regexp: ['(', ''] },
    { $error: 'x' },
  ]) {
    t.throws(() => fromJson(json as unknown as Json), { instanceOf: FulcrumError }, JSON.stringify(json));
  }
});

test('a key and value survive formatting as an NDJSON line and parsing', (t) => {
  const pair = {
    key: 'naïve\u2028key',
    value: { text: 'line\nbreak', bytes: new Uint8Array([1, 2]), salt: Buffer.of(3) },
  };
  const line = formatLine(pair);
  t.true(line.endsWith('\n'));
  t.is(line.indexOf('\n'), line.length - 1);
  t.deepEqual(parseLine(line), pair);
});

test('long integers become bigints, overflows are rejected, and every exported number is accepted', async (t) => {
  const imported = (text: string): unknown => parseLine(`{"key":"k","value":${text}}`).value;
  t.deepEqual(imported('[12345678901234567890,{"a":-9007199254740993}]'), [
    12345678901234567890n,
    { a: -9007199254740993n },
  ]);
  for (const text of ['1e400', '-1E+999', '0.12345678901234567890', '1e-999']) {
    t.throws(() => imported(text), { message: /would come back as/ }, text);
  }
  for (const text of ['"12345678901234567890"', '["\\"12345678901234567890"]', '0.10000000000000001', '"1e400"']) {
    t.deepEqual(imported(text), JSON.parse(text));
  }
  const number = fc.oneof(fc.double(), fc.bigInt({ min: -(2n ** 80n), max: 2n ** 80n }).map(Number));
  await fc.assert(
    fc.property(number, (value) => t.is(parseLine(formatLine({ key: 'k', value })).value, value)),
    { numRuns: 1_000 },
  );
  t.is(imported(`"${'\\n'.repeat(1_000_000)}12345678901234567890"`), `${'\n'.repeat(1_000_000)}12345678901234567890`);
});

test('a value with many small elements survives export and import despite its long line', async (t) => {
  const value = Array.from({ length: 500_000 }, () => new Map());
  const line = formatLine({ key: 'k', value });
  const lines: Line[] = [];
  for await (const each of linesOf(Readable.from([Buffer.from(line)]))) lines.push(each);
  t.is((parseLine(lines[0]!.text).value as unknown[]).length, value.length);
});

test('an invalid line is rejected with the reason', (t) => {
  t.throws(() => parseLine('{"key"'), { message: /not JSON/ });
  t.throws(() => parseLine('["k", 1]'), { message: /not an object/ });
  t.throws(() => parseLine('{"key": "", "value": 1}'), { message: /must not be empty/ });
  t.throws(() => parseLine('{"key": "k"}'), { message: /no "value"/ });
});

async function collect(chunks: readonly string[]): Promise<Line[]> {
  const bytes = async function* (): AsyncGenerator<Uint8Array> {
    for (const chunk of chunks) yield Buffer.from(chunk, 'latin1');
  };
  const lines: Line[] = [];
  for await (const line of linesOf(bytes())) lines.push(line);
  return lines;
}

test('lines split on LF only, regardless of chunk boundaries', async (t) => {
  const text = Buffer.from('one\ntwo \u2028 é\r\n\nlast').toString('latin1');
  const unsplit = await collect([text]);
  t.deepEqual(
    unsplit.map((line) => line.text),
    ['one', 'two \u2028 é\r', '', 'last'],
  );
  t.is(unsplit.at(-1)?.end, text.length);
  for (let cut = 1; cut < text.length; cut += 1) {
    t.deepEqual(
      (await collect([text.slice(0, cut), text.slice(cut)])).map((line) => line.text),
      unsplit.map((line) => line.text),
    );
  }
});

test('an endless line is rejected before it exhausts memory', async (t) => {
  await t.throwsAsync(collect(Array.from({ length: 65 }, () => 'x'.repeat(1024 * 1024))), {
    message: /Line 1 is longer/,
  });
});

test('the exit code depends on the error code and on whether the outcome is known', (t) => {
  const of = (code: ErrorCode, definite: boolean): number =>
    exitCodeOf(new FulcrumError({ code, message: '', definite, retryable: false }));
  t.is(of('INVALID_ARGUMENT', true), EXIT.usage);
  t.is(of('NOT_FOUND', true), EXIT.notFound);
  t.is(of('CONDITION_FAILED', true), EXIT.notFound);
  t.is(of('UNAVAILABLE', true), EXIT.failed);
  t.is(of('LEVEL_NOT_MET', false), EXIT.outcomeUnknown);
  t.is(of('OUTCOME_UNKNOWN', false), EXIT.outcomeUnknown);
  t.is(exitCodeOf(new Error('anything else')), EXIT.failed);
});
