/** Tests Redis key mapping, glob patterns, numbers and reply encoding. */
import test from 'ava';
import { keyProblem } from '../../../src/core/limits/key-value-limits.js';
import { ReplyWriter } from '../../../src/edge/redis/resp/reply-writer.js';
import { ErrorReply, MapReply, OK, type RespReply } from '../../../src/edge/redis/resp/reply.js';
import { CommandArgs } from '../../../src/edge/redis/resp/command-args.js';
import { appendBytes } from '../../../src/edge/redis/rules/append-bytes.js';
import { literalPrefix, matchesGlob } from '../../../src/edge/redis/rules/glob.js';
import { BYTES_PREFIX, bytesOfKey, keyFromArgument, latin1OfKey } from '../../../src/edge/redis/rules/key-names.js';
import { decimalSum } from '../../../src/edge/redis/rules/decimals.js';
import { parseInt64 } from '../../../src/edge/redis/rules/numbers.js';
import { fc } from '../../property-testing.js';
import { replyAt } from './raw-redis.js';

const keyOf = (bytes: string | Uint8Array): string => keyFromArgument(CommandArgs.of([bytes]), 0);

test('binary keys map to distinct, valid Fulcrum keys and round-trip', async (t) => {
  const bytes = fc.oneof(
    fc.uint8Array({ minLength: 1, maxLength: 50 }),
    fc.string({ unit: 'grapheme', minLength: 1 }).map((text) => Buffer.from(text)),
    fc.uint8Array({ maxLength: 9 }).map((rest) => Buffer.concat([Buffer.from(BYTES_PREFIX), rest])),
  );
  await fc.assert(
    fc.property(bytes, bytes, (a, b) => {
      const [keyA, keyB] = [keyOf(a), keyOf(b)];
      const isBack = Buffer.compare(bytesOfKey(keyA), a) === 0;
      const isLatin1 = latin1OfKey(keyA) === Buffer.from(a).toString('latin1');
      return isBack && isLatin1 && keyProblem(keyA) === undefined && (keyA === keyB) === (Buffer.compare(a, b) === 0);
    }),
  );
  t.is(keyOf('user/ada ü'), 'user/ada ü', 'the SDK sees the same key');
  t.is(keyOf(Uint8Array.of(0xff, 0x41)), `${BYTES_PREFIX}ÿA`);
  t.is(bytesOfKey(`${BYTES_PREFIX}☃`).toString(), `${BYTES_PREFIX}☃`, 'an SDK key may start with the escape prefix');
});

test('glob patterns follow Redis semantics', (t) => {
  const cases: readonly (readonly [string, string, boolean])[] = [
    ['*', '', true],
    ['h?llo', 'hello', true],
    ['h?llo', 'hllo', false],
    ['h*llo', 'heeeello', true],
    ['h[ae]llo', 'hillo', false],
    ['h[^e]llo', 'hallo', true],
    ['h[a-c]llo', 'hbllo', true],
    ['h[c-a]llo', 'hbllo', true],
    ['a\\*b', 'a*b', true],
    ['a\\*b', 'axb', false],
    ['[\\]]', ']', true],
    ['[abc', 'b', true],
    ['user:*:name', 'user:1:name:name', true],
    ['user:*:name', 'user:1:nam', false],
    ['', 'a', false],
  ];
  for (const [pattern, text, isMatch] of cases) t.is(matchesGlob(pattern, text), isMatch, `${pattern} and ${text}`);
});

test('globs agree with equivalent regular expressions and with their literal prefix', async (t) => {
  const letters = fc.string({ unit: fc.constantFrom('a', 'b', 'c'), maxLength: 12 });
  const patterns = fc.string({ unit: fc.constantFrom('a', 'b', 'c', '*', '?'), maxLength: 12 });
  await fc.assert(
    fc.property(patterns, letters, (pattern, text) => {
      const same = new RegExp(`^${pattern.replaceAll('*', '.*').replaceAll('?', '.')}$`).test(text);
      const isMatch = matchesGlob(pattern, text);
      return isMatch === same && (!isMatch || text.startsWith(literalPrefix(pattern)));
    }),
  );
  t.is(literalPrefix('user:\\*[ab]'), 'user:*');
});

test('a pathological glob does not cause exponential backtracking', (t) => {
  const pattern = `${'a*'.repeat(500)}b`;
  let comparisons = 0;
  const text = {
    length: 5_000,
    charCodeAt: (): number => {
      comparisons += 1;
      if (comparisons > pattern.length * text.length) t.fail('the number of comparisons is more than quadratic');
      return 'a'.charCodeAt(0);
    },
  };
  t.false(matchesGlob(pattern, text as unknown as string));
  t.true(comparisons >= text.length);
});

test('numbers are parsed and formatted as in Redis', (t) => {
  for (const text of ['0', '-1', '9223372036854775807', '-9223372036854775808']) t.is(parseInt64(text), BigInt(text));
  for (const text of ['', ' 1', '1 ', '01', '+1', '-0', '1.0', '9223372036854775808', '1e3', 'x'])
    t.is(parseInt64(text), undefined, text);
  for (const [a, b, sum] of [
    ['0.1', '0.2', '0.3'],
    ['10.5', '.1', '10.6'],
    ['5.0e3', '+2.E2', '5200'],
    ['1e21', '0', '1000000000000000000000'],
    ['1.5e-7', '0', '0.00000015'],
    ['9007199254740993', '1', '9007199254740994'],
    ['-0.25', '-1', '-1.25'],
    ['-1e-30', '0e999999999', '0'],
    ['0.999999999999999999', '0', '1'],
  ] as const)
    t.is(decimalSum(a, b), sum);
  for (const text of ['', '.', 'e1', ' 1', '1e', 'nan', '1e5000', '1e-99999999999', '1'.repeat(6_000)])
    t.throws(() => decimalSum('1', text), { message: 'ERR value is not a valid float' });
  for (const text of ['-inf', '9e4931']) t.throws(() => decimalSum('9e4931', text), { message: /NaN or Infinity/ });
});

test('replies are encoded correctly in RESP2 and RESP3', (t) => {
  const reply: RespReply = [
    null,
    5,
    12n,
    'ü',
    Uint8Array.of(1, 2),
    OK,
    new ErrorReply('ERR two\r\nlines'),
    [],
    new MapReply([['a', 1]]),
  ];
  const written = (protocol: 2 | 3): string => {
    const writer = new ReplyWriter();
    writer.write(reply, protocol);
    return writer.take().toString('latin1');
  };
  const shared = ':5\r\n:12\r\n$2\r\nÃ¼\r\n$2\r\n\u0001\u0002\r\n+OK\r\n-ERR two lines\r\n*0\r\n';
  t.is(written(2), `*9\r\n$-1\r\n${shared}*2\r\n$1\r\na\r\n:1\r\n`);
  t.is(written(3), `*9\r\n_\r\n${shared}%1\r\n$1\r\na\r\n:1\r\n`);
});

test('later replies do not overwrite a buffer returned by ReplyWriter.take()', (t) => {
  const writer = new ReplyWriter();
  const sent = Array.from({ length: 2_000 }, (_, index) => {
    const value = Buffer.alloc((index * 37) % 900, index % 256);
    writer.write(value, 2);
    return { value, bytes: writer.take() };
  });
  for (const { value, bytes } of sent) t.is(replyAt(bytes, 0)?.reply, value.toString('latin1'));
});

test('appending to any earlier result concatenates, and changes no other result', async (t) => {
  const appends = fc.array(fc.tuple(fc.nat(2), fc.uint8Array({ maxLength: 4 })), { minLength: 30, maxLength: 60 });
  await fc.assert(
    fc.property(appends, (list) => {
      const [results, expected] = [[Buffer.from('start')] as Buffer[], [Buffer.from('start')]];
      for (const [back, more] of list) {
        const at = Math.max(0, results.length - 1 - back);
        results.push(appendBytes(results[at]!, more));
        expected.push(Buffer.concat([expected[at]!, more]));
      }
      return results.every((result, at) => result.equals(expected[at]!));
    }),
  );
  t.pass();
});

test('a run of appends allocates in proportion to its result', (t) => {
  const buffers = new Set<ArrayBufferLike>();
  let bytes: Uint8Array = Buffer.alloc(0);
  for (let count = 0; count < 1_000; count += 1) buffers.add((bytes = appendBytes(bytes, Buffer.alloc(100))).buffer);
  t.true(buffers.values().reduce((sum, { byteLength }) => sum + byteLength, 0) < 10 * bytes.length);
});
