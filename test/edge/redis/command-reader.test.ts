import test from 'ava';
import { CommandReader, ProtocolError } from '../../../src/edge/redis/resp/command-reader.js';
import { fc } from '../../property-testing.js';
import { encoded } from './raw-redis.js';

const LIMITS = { words: 100, wordBytes: 1_000_000, commandBytes: 3_000_000 };

function readAll(reader: CommandReader): string[][] {
  const commands: string[][] = [];
  for (let words = reader.next(); words !== undefined; words = reader.next()) {
    const { count } = words;
    const command = words;
    commands.push(Array.from({ length: count }, (_, index) => command.bytes(index).toString('latin1')));
  }
  return commands;
}

const word = fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes));
const commandLists = fc.array(fc.array(word, { minLength: 1, maxLength: 6 }), { maxLength: 12 });

test('binary commands parse identically however the input is split into chunks', async (t) => {
  await fc.assert(
    fc.property(commandLists, fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1 }), (commands, sizes) => {
      const bytes = Buffer.concat(commands.map(encoded));
      const reader = new CommandReader(LIMITS);
      const kept: { readonly words: Buffer[]; readonly command: number }[] = [];
      let command = 0;
      for (let at = 0, piece = 0; at < bytes.length; piece += 1) {
        const size = sizes[piece % sizes.length]!;
        reader.feed(Buffer.from(bytes.subarray(at, at + size)));
        at += size;
        for (let words = reader.next(); words !== undefined; words = reader.next()) {
          const one = words;
          kept.push({ words: Array.from({ length: one.count }, (_, index) => one.bytes(index)), command: command++ });
        }
      }
      // Compare at the end, to verify that later input did not overwrite earlier commands.
      return command === commands.length && kept.every(({ words, command: at }) => isSame(words, commands[at]!));
    }),
  );
  t.pass();
});

function isSame(a: readonly Buffer[], b: readonly Buffer[]): boolean {
  return a.length === b.length && a.every((one, index) => one.equals(b[index]!));
}

test.serial('a large command that arrives in tiny chunks is not copied again for each chunk', (t) => {
  const reader = new CommandReader(LIMITS);
  const bytes = encoded(['SET', 'k', new Uint8Array(900_000)]);
  const allocate = Buffer.allocUnsafeSlow.bind(Buffer);
  t.teardown(() => void (Buffer.allocUnsafeSlow = allocate));
  let allocatedBytes = 0;
  Buffer.allocUnsafeSlow = (size) => {
    allocatedBytes += size;
    t.true(allocatedBytes <= 4 * bytes.length, 'the buffer grows geometrically');
    return allocate(size);
  };
  for (let at = 0; at < bytes.length; at += 10) {
    reader.feed(bytes.subarray(at, at + 10));
    if (at + 10 < bytes.length) t.is(reader.next(), undefined);
  }
  t.is(reader.next()?.bytes(2).length, 900_000);
  t.true(allocatedBytes >= bytes.length);
});

test('inline commands support quotes and escapes', (t) => {
  const reader = new CommandReader(LIMITS);
  reader.feed(
    Buffer.from('PING\r\n\r\n  set  a "x y\\x41\\n"  \n' + "get 'it\\'s'\r\n*1\r\n$4\r\nPING\r\nget \"\"\r\n"),
  );
  t.deepEqual(readAll(reader), [['PING'], ['set', 'a', 'x yA\n'], ['get', "it's"], ['PING'], ['get', '']]);
});

for (const [what, sent, says] of [
  ['an argument without a length', '*1\r\nPING\r\n', /expected '\$', got 'P'/],
  ['an oversized argument', '*2\r\n$3\r\nGET\r\n$1000001\r\n', /invalid bulk length/],
  ['a negative argument length', '*1\r\n$-1\r\n', /invalid bulk length/],
  ['a command with too many arguments', '*101\r\n', /invalid multibulk length/],
  ['a non-numeric length', '*1x\r\n', /not a number/],
  ['an unterminated length', '*11111111111111111111111', /not a number/],
  ['an unterminated inline command', 'x'.repeat(20_000), /too big inline request/],
  ['an unbalanced quote', 'get "a\r\n', /unbalanced quotes/],
] as const) {
  test(`the Redis command parser rejects ${what}`, (t) => {
    const reader = new CommandReader(LIMITS);
    reader.feed(Buffer.from(sent));
    const error = t.throws(() => reader.next(), { instanceOf: ProtocolError });
    t.regex(error.message, says);
  });
}

test('a command is rejected as soon as it exceeds the size limit', (t) => {
  const reader = new CommandReader(LIMITS);
  reader.feed(Buffer.from('*5\r\n'));
  const part = Buffer.concat([Buffer.from('$1000000\r\n'), Buffer.alloc(1_000_000), Buffer.from('\r\n')]);
  for (let i = 0; i < 2; i += 1) {
    reader.feed(Buffer.from(part));
    t.is(reader.next(), undefined);
  }
  reader.feed(Buffer.from(part));
  t.throws(() => reader.next(), { instanceOf: ProtocolError, message: /too long/ });
});
