/** Builds the CLI from a list of commands: argument parsing, help, usage errors and exit codes. */
import { Command, CommanderError } from 'commander';
import { requireOneCluster } from '../adapters/cluster-file/environment-url.js';
import { type FulcrumError, invalidArgument } from '../core/errors.js';
import { maskSecrets } from '../core/secret-masking.js';
import { explainDashArguments } from './dash-arguments.js';
import { packageVersion } from './package-version.js';
import { EXIT, EXIT_CODES_HELP, exitCodeOf, type ExitCode } from './terminal/exit-codes.js';
import { Output } from './terminal/output.js';

/** A command's entry in `fulcrum --help`, and a function that loads its module on demand. */
export type CommandEntry = readonly [line: string, about: string, file: () => Promise<CommandModule>, group?: string];

interface CommandModule {
  /** Defines the command's arguments, options and action. */
  readonly setup: (command: Command) => void;
}

/** Other names of commands, which the help does not list. */
const ALIASES = new Map([['set', 'put']]);

/** Loads and runs only the requested command, and sets the exit code. Prints the help if `argv` is empty. */
export async function runProgram(commands: readonly CommandEntry[], argv: readonly string[]): Promise<void> {
  hideSecretsFromProcessList(argv);
  // A reader such as `head` may close the pipe early. That is not an error, and does not undo one.
  process.stdout.on('error', (error: NodeJS.ErrnoException) =>
    process.exit(error.code === 'EPIPE' ? process.exitCode : EXIT.failed),
  );
  const program = createProgram(commands);
  const [name = '--help', ...rest] = argv;
  const args = [ALIASES.get(name) ?? name, ...rest];
  const command = program.commands.find((one) => one.name() === args[name === '--' ? 1 : 0]);
  // A preSubcommand hook would be too late: Commander has set the defaults of the `--no-` options by then.
  if (command !== undefined) await loadCommand(command, commands);
  try {
    await program.parseAsync(args, { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    // Commander also throws after printing --help or --version.
    const isHelp = error.code === 'commander.help';
    if (error.exitCode !== 0 && !isHelp) new Output(argv.includes('--json')).failure(usageError(error));
    process.exitCode = error.exitCode === 0 ? EXIT.done : EXIT.usage;
  }
}

/** Every account on the machine can read a process's arguments. Setting the title overwrites them. */
function hideSecretsFromProcessList(argv: readonly string[]): void {
  const masked = argv.map(maskSecrets);
  if (masked.some((text, index) => text !== argv[index])) process.title = ['fulcrum', ...masked].join(' ');
}

/** Builds the CLI with every command's module loaded, for shell completion and tests. */
export async function buildFullProgram(commands: readonly CommandEntry[]): Promise<Command> {
  const program = createProgram(commands);
  await Promise.all(program.commands.map((command) => loadCommand(command, commands)));
  return program;
}

function createProgram(commands: readonly CommandEntry[]): Command {
  const program = new Command('fulcrum')
    .description('A distributed key-value store that reports the consistency guarantee of every response.')
    .version(packageVersion(), '--version', 'print the version')
    .helpOption('--help', 'print this help')
    .helpCommand(false)
    .configureOutput({ outputError: () => undefined })
    .exitOverride()
    .addHelpText('after', '\nRun "fulcrum COMMAND --help" for the options and examples of a command.')
    .addHelpText('after', EXIT_CODES_HELP);
  for (const [line, about, , group = 'Commands:'] of commands)
    program.command(commandNameOf(line)).description(about).helpGroup(group);
  // Without this, --version would also be taken from a command's arguments, such as the value of put.
  program.enablePositionalOptions();
  // Set the help formatter after adding the subcommands, so that they do not inherit it.
  return program.configureHelp({ subcommandTerm: (command) => findCommandEntry(command, commands)[0] });
}

async function loadCommand(command: Command, commands: readonly CommandEntry[]): Promise<void> {
  const { setup } = await findCommandEntry(command, commands)[2]();
  setup(command);
  for (const one of [command, ...command.commands]) explainDashArguments(one.addHelpText('after', EXIT_CODES_HELP));
}

function findCommandEntry(command: Command, commands: readonly CommandEntry[]): CommandEntry {
  return commands.find(([line]) => commandNameOf(line) === command.name())!;
}

function commandNameOf(line: string): string {
  return line.split(' ', 1)[0]!;
}

/** Wraps a function as a Commander action that prints errors and sets the exit code (0 if none is returned). */
export function commandAction<Given extends readonly unknown[]>(
  run: (...given: [...Given, Output]) => Promise<ExitCode> | Promise<void>,
): (...given: [...Given, Command]) => Promise<void> {
  return async (...given) => {
    const command = given.at(-1) as Command;
    const output = new Output(command.opts<{ readonly json?: boolean }>().json === true);
    try {
      if (selectsClusterByEnvironment(command)) await requireOneCluster();
      process.exitCode = (await run(...(given.slice(0, -1) as unknown as Given), output)) ?? EXIT.done;
    } catch (error) {
      output.failure(error);
      process.exitCode = exitCodeOf(error);
    }
  };
}

/** Whether the command would use FULCRUM_CLUSTER where it could also use FULCRUM_URL. */
function selectsClusterByEnvironment(command: Command): boolean {
  // The commands that read the TLS variables are those that read FULCRUM_URL.
  const readsUrl = command.options.some(({ envVar }) => envVar === 'FULCRUM_TLS_CA');
  return readsUrl && command.getOptionValueSource('cluster') === 'env' && command.getOptionValue('nodes') === undefined;
}

/** Formats the example section of a command's --help. */
export function example(...lines: readonly string[]): string {
  return `\nExample:\n${lines.map((line) => `  $ npx fulcrum ${line}`).join('\n')}`;
}

function usageError(error: CommanderError): FulcrumError {
  const message = error.message.replace(/^error: /, '');
  const sentence = message.charAt(0).toUpperCase() + message.slice(1);
  return invalidArgument(`${sentence} (see fulcrum --help)`);
}
