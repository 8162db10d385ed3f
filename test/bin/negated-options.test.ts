/** Commands are loaded on demand. Commander sets the default of a `--no-` option only if it is defined before parsing. */
import test from 'ava';
import type { Command } from 'commander';
import { runProgram } from '../../src/bin/program.js';

async function optionsOf(...argv: readonly string[]): Promise<unknown> {
  let parsed: unknown;
  const setup = (command: Command): void => {
    command.option('--no-atomic').action((options: unknown) => void (parsed = options));
  };
  await runProgram([['put', 'Stores a value.', () => Promise.resolve({ setup })]], argv);
  return parsed;
}

test('an option is on unless its negation is given', async (t) => {
  for (const argv of [['put'], ['set'], ['--', 'put']]) t.deepEqual(await optionsOf(...argv), { atomic: true });
  t.deepEqual(await optionsOf('put', '--no-atomic'), { atomic: false });
});
