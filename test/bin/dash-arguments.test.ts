import test from 'ava';
import { CommanderError } from 'commander';
import { COMMANDS } from '../../src/bin/commands.js';
import { buildFullProgram } from '../../src/bin/program.js';

/** Returns the error with which the parser ends. */
async function refusalOf(args: readonly string[]): Promise<CommanderError> {
  const program = await buildFullProgram(COMMANDS);
  for (const command of [program, ...program.commands]) command.configureOutput({ writeOut: () => undefined });
  try {
    await program.parseAsync(args, { from: 'user' });
  } catch (error) {
    if (error instanceof CommanderError) return error;
  }
  throw new Error(`${args.join(' ')} was not refused`);
}

test('a key or value that starts with a dash is a usage error that names --', async (t) => {
  const values = ['-Xmx2g', '---\nretries: 3', '- one', '--version'];
  const lines = [['put', 'key'], ['put'], ['get'], ['del'], ['increment'], ['inspect'], ['import'], ['user', 'remove']];
  for (const args of [
    ...lines.flatMap((line) => values.map((value) => [...line, value])),
    ['put', 'key', '--help'],
    ['get', '--json'],
  ]) {
    const { exitCode, message } = await refusalOf(args);
    t.not(exitCode, 0, args.join(' '));
    t.regex(message, / -- /);
  }
});

test('--version and --help still succeed in their own places', async (t) => {
  for (const args of [['--version'], ['put', '--help'], ['put', 'key', 'value', '--help']])
    t.is((await refusalOf(args)).exitCode, 0);
});
