/** Checks that every documented command line uses commands and options that exist. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { COMMANDS } from '../../src/bin/commands.js';
import { buildFullProgram } from '../../src/bin/program.js';
import { CHECKOUT, shellCommands } from './code-blocks.js';

const BUILT = fileURLToPath(new URL('../../', import.meta.url));
const { scripts } = JSON.parse(readFileSync(join(CHECKOUT, 'package.json'), 'utf8')) as {
  scripts: Readonly<Record<string, string>>;
};
/** Built-in npm commands, which need no script in package.json. */
const NPM_BUILTINS = ['ci', 'install', 'pack', 'version'];
const NO_OPTION = '--no-program-has-this';
const fulcrum = shellCommands('npx fulcrum');
const npm = shellCommands('npm');

const cli = await buildFullProgram(COMMANDS);
for (const command of [...cli.commands, ...cli.commands.flatMap((one) => one.commands)])
  if (command.commands.length === 0) command.action(() => undefined);

/** Parses arguments with the real CLI definition, without running the command. */
async function parse(words: readonly string[]): Promise<void> {
  await cli.parseAsync([...words], { from: 'user' });
}

test.serial('documented fulcrum commands and options exist', async (t) => {
  t.true(fulcrum.length > 15);
  for (const { location, words } of fulcrum)
    await t.notThrowsAsync(parse(words), `${location}: fulcrum ${words.join(' ')}`);
  await t.throwsAsync(parse(['get', 'greeting', '--levle', 'ONE']), { message: /unknown option/ });
});

test.serial('the systemd, container and Kubernetes examples start a node with valid options', async (t) => {
  const lines = ['fulcrum@.service', 'entrypoint.sh', 'kubernetes.yaml'].map((name) => {
    const text = readFileSync(join(CHECKOUT, 'examples', 'deploy', name), 'utf8').replaceAll(/^ *#.*$/gm, '');
    return /\bnode"?,? .*--id.*$/m
      .exec(text)![0]
      .replaceAll(/[",\]]+/g, '')
      .split(' ');
  });
  for (const words of lines) await t.notThrowsAsync(parse(words.slice(0, 5)), words.join(' '));
});

/**
 * Runs a script with `words` followed by an invalid option, and returns its stderr. Scripts report the first unknown
 * option, so an error about the last one shows that `words` are valid.
 */
function stderrOf(script: string, words: readonly string[]): string {
  const program = /^node scripts\/run\.mjs (\S+)$/.exec(script)?.[1];
  if (program === undefined) throw new Error(`"${script}" is not run by scripts/run.mjs`);
  return spawnSync(process.execPath, [join(BUILT, program), ...words, NO_OPTION], { encoding: 'utf8' }).stderr;
}

test.serial('documented npm scripts, examples and options exist', async (t) => {
  t.true(npm.length > 10);
  /** All documented options of each script, collected so that the script is started only once. */
  const givenTo = new Map<string, { readonly options: string[]; readonly lines: string[] }>();
  for (const { location, words } of npm) {
    const line = `${location}: npm ${words.join(' ')}`;
    const [name = '', ...given] = words[0] === 'run' ? words.slice(1) : words;
    if (NPM_BUILTINS.includes(name)) continue;
    const script = scripts[name];
    const options = given.filter((word) => word !== '--');
    if (script === undefined) t.fail(`${line}: there is no such script`);
    else if (name === 'start') await t.notThrowsAsync(parse(['up', ...options]), line);
    else if (name === 'example') t.true(existsSync(join(CHECKOUT, 'examples', `${options[0]}.ts`)), line);
    else if (name === 'test')
      t.true(
        options.every((file) => file.startsWith('--match=') || existsSync(join(CHECKOUT, file))),
        line,
      );
    else if (options.length > 0) {
      const known = givenTo.get(script) ?? { options: [], lines: [] };
      givenTo.set(script, known);
      known.options.push(...options);
      known.lines.push(line);
    }
  }
  for (const [script, { options, lines }] of givenTo)
    t.regex(stderrOf(script, options), new RegExp(`nknown option '${NO_OPTION}'`), lines.join('\n'));
});
