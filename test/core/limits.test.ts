import test from 'ava';
import { MsgpackValueCodec } from '../../src/adapters/wire/value-codec.js';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../src/core/defaults.js';
import { keyProblem, utf8Length, valueProblem } from '../../src/core/limits/key-value-limits.js';
import { fc } from '../property-testing.js';

const taken: readonly (readonly [string, string])[] = [
  ['one byte', 'k'],
  ['as many bytes as are allowed', 'k'.repeat(KEY_BYTES_MAX)],
  ['as many two-byte characters as fit', 'é'.repeat(KEY_BYTES_MAX / 2)],
  ['as many four-byte characters as fit', '😀'.repeat(KEY_BYTES_MAX / 4)],
  ['a zero byte', '\0'],
];
for (const [what, key] of taken) {
  test(`a key of ${what} is accepted`, (t) => {
    t.is(keyProblem(key), undefined);
  });
}

const refused: readonly (readonly [string, unknown, RegExp])[] = [
  ['nothing', '', /empty/],
  ['one byte too many', 'k'.repeat(KEY_BYTES_MAX + 1), /1025/],
  ['one two-byte character too many', 'é'.repeat(KEY_BYTES_MAX / 2 + 1), /1026/],
  ['one four-byte character too many', '😀'.repeat(KEY_BYTES_MAX / 4 + 1), /1028/],
  ['the first half of a surrogate pair', 'a\ud83d', /surrogate/],
  ['the second half of a surrogate pair', '\ude00a', /surrogate/],
  ['a number', 7, /number/],
  ['undefined', undefined, /undefined/],
  ['an object', {}, /object/],
];
for (const [what, key, message] of refused) {
  test(`a key of ${what} is refused with the reason`, (t) => {
    t.regex(keyProblem(key) ?? '', message);
  });
}

test('a 1 MiB value is accepted and one byte more is rejected', (t) => {
  t.is(valueProblem(new Uint8Array(0), 'bytes'), undefined);
  t.is(valueProblem(new Uint8Array(VALUE_BYTES_MAX), 'bytes'), undefined);
  t.regex(valueProblem(new Uint8Array(VALUE_BYTES_MAX + 1), 'bytes') ?? '', /1048577/);
});

test('the 1 MiB limit on strings excludes the encoding header', (t) => {
  const codec = new MsgpackValueCodec();
  const problemOf = (text: string): string | undefined => {
    const { bytes, encoding } = codec.encode(text);
    return valueProblem(bytes, encoding);
  };
  t.is(problemOf('x'.repeat(1_048_576)), undefined);
  t.is(problemOf('é'.repeat(524_288)), undefined);
  t.regex(problemOf('x'.repeat(1_048_577)) ?? '', /1048577/);
});

test('utf8Length agrees with a UTF-8 encoder', async (t) => {
  await fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), (text) => {
      t.is(utf8Length(text), Buffer.byteLength(text));
    }),
  );
});
