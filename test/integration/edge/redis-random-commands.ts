/** Generates random Redis commands, valid and invalid, whose replies do not depend on timing or on the platform. */
import { fc } from '../../property-testing.js';

export type Word = string | number | Buffer;
export type Words = readonly Word[];
type Part = Word | fc.Arbitrary<Word | Words>;

const DAY_SECONDS = 86_400;
const INT64_MAX = '9223372036854775807';
const INT64_MIN = '-9223372036854775808';

const anyOf = (...words: (Word | Words)[]): fc.Arbitrary<Word | Words> => fc.constantFrom(...words);
const KEYS: Words = ['a', 'ab', 'é', '$bytes:db1:a', Buffer.from('db1:ÿ', 'latin1')];
const KEY = fc.constantFrom(...KEYS);
const VALUE = anyOf('', '0', '7', '-3', '007', '1.5', ' 1', 'text', Buffer.of(0, 255), INT64_MAX, INT64_MIN);
const INTEGER = anyOf(0, 1, -1, 5, -20, '1.0', 'x', INT64_MAX, INT64_MIN);
const OFFSET = anyOf(0, 1, 3, 30, -1, -2, -30, 'x');
/** Binary fractions, whose sums Redis computes without a rounding error. */
const FLOAT = anyOf('0.5', '-1.25', '1', '2e2', '.125', 'inf', 'x', '');

function command(...parts: Part[]): fc.Arbitrary<Words> {
  return fc
    .tuple(...parts.map((part) => (part instanceof fc.Arbitrary ? part : fc.constant(part))))
    .map((all) => all.flat());
}

/** Commands on one key. Expiry times are in the past, or whole days ahead. */
function keyCommands(key: Part, nowMs: number): fc.Arbitrary<Words> {
  const now = Math.floor(nowMs / 1_000);
  const seconds = anyOf(DAY_SECONDS, 5 * DAY_SECONDS, 0, -1, 'x', INT64_MAX);
  const ms = anyOf(2_000 * DAY_SECONDS, 0, -1, INT64_MAX);
  const atSeconds = anyOf(now + 3 * DAY_SECONDS, 1, 0, INT64_MAX);
  const atMs = anyOf((now + 4 * DAY_SECONDS) * 1_000, 1, -1);
  const expiry = fc.oneof(command('EX', seconds), command('PX', ms), command('EXAT', atSeconds), command('PXAT', atMs));
  const condition = anyOf([], [], 'NX', 'xx', ['NX', 'XX'], ['GT', 'LT'], 'BAD');
  const setOption = anyOf([], [], 'NX', 'xx', 'GET', 'KEEPTTL', 'BAD');
  return fc.oneof(
    command(anyOf('GET', 'GETDEL', 'GETEX', 'STRLEN', 'TYPE', 'DEL', 'UNLINK', 'EXISTS', 'TOUCH', 'MGET'), key),
    command(anyOf('GET', 'TTL', 'PTTL', 'PERSIST', 'INCR', 'DECR'), key),
    command(anyOf('SET', 'SETNX', 'GETSET', 'APPEND', 'MSET'), key, VALUE),
    command('SET', key, VALUE, setOption, fc.oneof(expiry, anyOf([])), setOption),
    fc.oneof(command('SETEX', key, seconds, VALUE), command('PSETEX', key, ms, VALUE)),
    command('GETEX', key, fc.oneof(expiry, anyOf('PERSIST', 'BAD', 'EX'))),
    command(anyOf('INCRBY', 'DECRBY'), key, INTEGER),
    command(anyOf('GETRANGE', 'SUBSTR'), key, fc.oneof(OFFSET, INTEGER), fc.oneof(OFFSET, INTEGER)),
    command('SETRANGE', key, OFFSET, VALUE),
    fc.oneof(
      command('EXPIRE', key, seconds, condition),
      command('PEXPIRE', key, ms, condition),
      command('EXPIREAT', key, atSeconds, condition),
      command('PEXPIREAT', key, atMs, condition),
      // No other command sets these times, so GT and LT never compare nearly equal times.
      command('EXPIRE', key, DAY_SECONDS / 4, 'GT'),
      command('EXPIRE', key, -1, 'LT'),
    ),
  );
}

/** Sequences of commands to pipeline: single commands, transactions, and transactions with WATCH. */
export function randomSteps(nowMs: number): fc.Arbitrary<readonly Words[]> {
  const anyCommand = fc.oneof(
    { weight: 12, arbitrary: keyCommands(KEY, nowMs) },
    { weight: 1, arbitrary: command(anyOf('MGET', 'DEL', 'EXISTS'), KEY, KEY) },
    { weight: 1, arbitrary: command(anyOf('MSET', 'MSETNX'), KEY, VALUE, KEY, fc.oneof(VALUE, anyOf([]))) },
    { weight: 1, arbitrary: command(anyOf('RENAME', 'RENAMENX'), KEY, KEY) },
    { weight: 1, arbitrary: command('INCRBYFLOAT', 'float', FLOAT) },
    { weight: 1, arbitrary: command('SELECT', anyOf(0, 0, 1, 1, 15, 16, -1, 'x')) },
    { weight: 1, arbitrary: command('PING') },
  );
  const transaction = (commands: fc.Arbitrary<Words>): fc.Arbitrary<Words[]> =>
    fc
      .tuple(fc.array(commands, { maxLength: 5 }), command(anyOf('EXEC', 'EXEC', 'EXEC', 'DISCARD')))
      .map(([queued, end]) => [['MULTI'], ...queued, end]);
  const watched = KEY.chain((key) =>
    fc
      .tuple(
        command(anyOf(['GET', key], ['SET', key, '1'], ['APPEND', key, '1'])),
        transaction(keyCommands(key, nowMs)),
      )
      .map(([between, rest]) => [['WATCH', key], between, ...rest]),
  );
  const watchedPair = fc
    .tuple(command('WATCH', KEY, KEY), command(anyOf('GETSET', 'APPEND'), KEY, '1'), transaction(anyCommand))
    .map(([watch, between, rest]) => [watch, between, ...rest]);
  return fc.oneof(
    { weight: 60, arbitrary: anyCommand.map((words) => [words]) },
    { weight: 10, arbitrary: transaction(anyCommand) },
    { weight: 10, arbitrary: KEY.chain((key) => transaction(keyCommands(key, nowMs))) },
    { weight: 10, arbitrary: watched },
    { weight: 10, arbitrary: watchedPair },
    { weight: 3, arbitrary: command('KEYS', anyOf('*', 'a*', 'db?:*')).map((words) => [words]) },
    // Redis counts an expired key until a command accesses it.
    { weight: 2, arbitrary: fc.constant([['EXISTS', ...KEYS], ['DBSIZE']]) },
    { weight: 1, arbitrary: command(anyOf('FLUSHDB', 'FLUSHALL')).map((words) => [words]) },
    {
      weight: 1,
      arbitrary: KEY.map((key) => [
        ['EXPIREAT', key, 253_402_300_799],
        ['PERSIST', key],
      ]),
    },
  );
}
