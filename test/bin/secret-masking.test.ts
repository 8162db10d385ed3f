/** No error repeats a token or password, wherever a mistake has put it. */
import { resolve } from 'node:path';
import { inspect } from 'node:util';
import test from 'ava';
import type { Command } from 'commander';
import { COMMANDS } from '../../src/bin/commands.js';
import { buildFullProgram, commandAction, runProgram, type CommandEntry } from '../../src/bin/program.js';
import { invalidArgument } from '../../src/core/errors.js';
import { connect, connectAdmin } from '../../src/index.js';
import { fc } from '../property-testing.js';

/** Every part of a generated secret has this mark, so that a partial leak is found too. */
const MARK = 'Zq9';
const tokenSecret = fc.stringMatching(/^[\w-]{37}$/).map((middle) => MARK + middle + MARK);
const password = fc.array(fc.constantFrom(...`@:/?#%'",= .`.split('')), { maxLength: 3 }).map((signs) => {
  // White space and a raw @ together leave no sign of where the password ends.
  const used = signs.includes(' ') ? signs.filter((sign) => sign !== '@') : signs;
  return MARK + used.map((sign) => sign + MARK).join('');
});
const host = fc.constantFrom('127.0.0.1:1', 'localhost', '[::1]:1,localhost:1/shop?tsl=certs');
const scheme = fc.constantFrom('fulcrums://', 'redis://', 'http://', '"fulcrum://', 'Cassandra:/');
const secretText = fc.oneof(
  fc.tuple(scheme, fc.constantFrom('ada', ''), fc.oneof(tokenSecret, password), host).map(urlOf),
  fc.tuple(fc.constant(''), fc.constant('ada'), password.filter(isOneWord), host).map(urlOf),
  fc.tuple(fc.constantFrom('', 'ada:', 'ada%3A', 'Bearer ada:'), tokenSecret).map((parts) => parts.join('')),
  fc.constant(`redis://localhost?password=${MARK}`),
);

function urlOf([start, user, secret, address]: readonly string[]): string {
  return `${start}${user}:${secret}@${address}`;
}

function isOneWord(text: string): boolean {
  return !text.includes(' ');
}

function leavesOf(command: Command, path: readonly string[] = []): { path: readonly string[]; command: Command }[] {
  if (command.commands.length === 0) return [{ path, command }];
  return command.commands.flatMap((one) => leavesOf(one, [...path, one.name()]));
}

/** Parses as the real commands do. Each action only fails, and quotes its input in the ways that real errors do. */
const quotingCommands = COMMANDS.map(([line, about, load]): CommandEntry => {
  const quote = (text: string): string => `${text} ${JSON.stringify(text)} '${resolve(text)}'`;
  const setUpWith = (module: Awaited<ReturnType<typeof load>>) => (parent: Command) => {
    module.setup(parent);
    for (const { command } of leavesOf(parent)) {
      const given = (): string[] => [...command.args, ...Object.values(command.opts()).flat().map(String)];
      command.action(commandAction((): Promise<void> => Promise.reject(new Error(given().map(quote).join('\n')))));
    }
  };
  return [line, about, async () => ({ setup: setUpWith(await load()) })];
});

/** Returns what the command prints, and what the process list shows. */
async function everythingShownBy(args: readonly string[]): Promise<string> {
  const { title, exitCode } = process;
  const streams = [process.stdout, process.stderr];
  const listeners = process.stdout.listeners('error');
  let printed = '';
  for (const stream of streams) stream.write = (text) => Boolean((printed += String(text)));
  try {
    process.title = args.join(' ');
    await runProgram(quotingCommands, args);
    return `${printed}\n${process.title}`;
  } finally {
    for (const stream of streams) Reflect.deleteProperty(stream, 'write');
    for (const added of process.stdout.listeners('error').slice(listeners.length)) process.stdout.off('error', added);
    Object.assign(process, { title, exitCode });
  }
}

test.serial('no command shows a secret that is given as an argument or option', async (t) => {
  const leaves = leavesOf(await buildFullProgram(COMMANDS));
  for (const { path, command } of [{ path: [], command: undefined }, ...leaves]) {
    const flags = command?.options.flatMap(({ long }) => long ?? []) ?? [];
    const required = command?.registeredArguments.map(() => 'n1') ?? [];
    const misuse = fc
      .tuple(secretText, fc.constantFrom('--url', ...flags))
      .chain(([text, flag]) =>
        fc.constantFrom([text], [...required, text], [...required, flag, text], [...required, `${flag}=${text}`]),
      );
    await fc.assert(
      fc.property(misuse, fc.constantFrom([], ['--json']), async (args, json) => {
        const shown = await everythingShownBy([...path, ...args, ...json]);
        return !shown.includes(MARK) && shown.includes('***');
      }),
      { numRuns: 8 },
    );
  }
  t.true(leaves.length > COMMANDS.length);
});

test('no error of the SDK shows a secret that is given as another option', async (t) => {
  const mistakes = secretText.chain((text) =>
    fc.constantFrom<object>(
      { cluster: text },
      { cluster: `${import.meta.filename}/${text}` },
      { url: text },
      { nodes: text },
      { nodes: ['127.0.0.1:1'], [text]: 1 },
      { nodes: ['127.0.0.1:1'], level: text },
      { nodes: ['127.0.0.1:1'], timeoutMs: text },
      { nodes: ['127.0.0.1:1'], tls: text },
    ),
  );
  await fc.assert(
    fc.property(mistakes, fc.constantFrom(connect, connectAdmin), async (options, open) => {
      const error = await open(options).then(
        () => undefined,
        (thrown: unknown) => thrown,
      );
      t.true(error instanceof Error);
      return !(inspect(error, { depth: 9 }) + JSON.stringify(error)).includes(MARK);
    }),
    { numRuns: 300 },
  );
});

test('an error keeps addresses, keys, hashes and the documented forms of URLs', (t) => {
  for (const text of [
    'fulcrum://db1:7401,db2:7401/?tls=certs has no key "user:ada@example.com".',
    'expected fulcrum://NAME:SECRET@HOST:PORT or redis://[USER:PASSWORD@]HOST',
    `sha256:${'0f'.repeat(32)} of order:0198c0de-7b1e-7c3a-9d2f-4e5a6b7c8d9e`,
  ])
    t.is(invalidArgument(text).message, text);
});
