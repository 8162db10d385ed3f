import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import test from 'ava';
import { Help, type Command } from 'commander';
import { COMMANDS } from '../../src/bin/commands.js';
import { buildFullProgram } from '../../src/bin/program.js';

/** The unbundled CLI, which lets the test observe the modules that are loaded. */
const FULL_CLI = fileURLToPath(new URL('../../src/bin/full-cli.js', import.meta.url));

/** Preload script that prints, on exit, which of the slow-loading packages were loaded. */
const AT_EXIT = `import modules from 'node:module';
const heavy = ['@grpc/grpc-js', '@grpc/proto-loader', 'classic-level', 'msgpackr', 'pino', 'prom-client'];
const isLoaded = (name) => Object.keys(modules._cache).some((path) => path.includes('/node_modules/' + name + '/'));
process.once('exit', () => process.stderr.write(JSON.stringify(heavy.filter(isLoaded))));`;

test('--help loads no networking or storage packages', async (t) => {
  const watched = ['--import', `data:text/javascript,${encodeURIComponent(AT_EXIT)}`, FULL_CLI];
  const run = promisify(execFile);
  const help = await run(process.execPath, [...watched, '--help']);
  t.regex(help.stdout, /gateway/);
  t.is(help.stderr, '[]');
  const status = await run(process.execPath, [...watched, 'get', 'key', '--nodes', '127.0.0.1:1']).catch(
    (error: unknown) => error as { stderr: string },
  );
  t.regex(status.stderr, /"@grpc\/grpc-js"/, 'the preload script detects a loaded package');
});

test('each usage line in --help matches the arguments that its command defines', async (t) => {
  const { commands } = await buildFullProgram(COMMANDS);
  const help = new Help();
  t.deepEqual(
    COMMANDS.map(([line]) => line),
    commands.map((command) => help.subcommandTerm(command)),
  );
});

test('no option shows its default twice in --help', async (t) => {
  const program = await buildFullProgram(COMMANDS);
  const help = new Help();
  const everything = (command: Command): Command[] => [command, ...command.commands.flatMap(everything)];
  const twice = everything(program)
    .flatMap(({ options }) => options.map((option) => help.optionDescription(option)))
    .filter((text) => text.split('(default:').length > 2);
  t.deepEqual(twice, []);
});

test('--help lists every command under a task heading', async (t) => {
  const help = (await buildFullProgram(COMMANDS)).helpInformation();
  t.regex(help, /^Run a local cluster:\n {2}up /m);
  t.regex(help, /^Read and write keys:\n {2}put /m);
  t.notRegex(help, /^Commands:/m);
});

test('every subcommand has an example in its own --help', async (t) => {
  for (const command of (await buildFullProgram(COMMANDS)).commands) {
    for (const subcommand of command.commands) {
      let help = '';
      subcommand.configureOutput({ writeOut: (text) => void (help += text) }).outputHelp();
      const name = `${command.name()} ${subcommand.name()}`;
      t.true(help.includes(`$ npx fulcrum ${name}`), name);
    }
  }
});
