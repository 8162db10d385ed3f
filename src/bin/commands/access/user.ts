import type { Command } from 'commander';
import type { Grants } from '../../../core/access/permissions.js';
import { FulcrumError } from '../../../core/errors.js';
import type { Admin } from '../../../index.js';
import { addConnectionOptions, type NodesOptions } from '../../arguments.js';
import { withAdmin } from '../../cluster/with-connection.js';
import { example, commandAction } from '../../program.js';
import { EXIT, type ExitCode } from '../../terminal/exit-codes.js';
import type { Output } from '../../terminal/output.js';
import { textTable } from '../../terminal/text-table.js';

type AddOptions = NodesOptions & Partial<Grants>;

const HELP_DETAILS = `
Anyone who can read cluster.secret has root access. A cluster that was started
with --insecure needs no authentication until you add the first user. It then
needs it even after the last user is removed, until you run "user open".`;
const NO_USERS_LEFT_MESSAGE = 'There are no users left, so only root has access.';
const OPEN_ACCESS_MESSAGE = 'Anyone who can reach a node has full access.';
const ROOT_ONLY_MESSAGE = 'Only root has access.';

export function setup(command: Command): void {
  const add = subcommand(command, 'add <name>', 'add a user and print its token, which is shown only once');
  for (const [right, what] of [
    ['read', 'allow reading keys with this prefix'],
    ['write', 'allow writing and deleting keys with this prefix'],
    ['admin', 'allow reading and writing keys with this prefix; an empty prefix also allows cluster administration'],
  ] as const) {
    add.option(`--${right} <prefix>`, `${what} (repeatable; "" means all keys)`, collect);
  }
  add.addHelpText('after', example('user add ada --read shop/ --write shop/carts/')).action(commandAction(addUser));
  subcommand(command, 'list', 'list users and their permissions')
    .addHelpText('after', example('user list'))
    .action(commandAction(list));
  subcommand(command, 'remove <name>', 'remove a user and close its open streams')
    .addHelpText('after', example('user remove ada'))
    .action(commandAction(remove));
  subcommand(command, 'rotate <name>', "revoke a user's token and print a new one")
    .addHelpText('after', example('user rotate ada'))
    .action(commandAction(rotate));
  subcommand(command, 'open', 'turn authentication off on an insecure cluster that has no users left')
    .addHelpText('after', example('user open'))
    .action(commandAction(disableAuthentication));
  command
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('user add ada --read shop/ --write shop/carts/', 'user list', 'user remove ada'));
}

function subcommand(command: Command, line: string, about: string): Command {
  return addConnectionOptions(command.command(line).description(about));
}

function collect(prefix: string, prefixes: readonly string[] = []): readonly string[] {
  return [...prefixes, prefix];
}

function addUser(name: string, { read, write, admin, ...options }: AddOptions, output: Output): Promise<ExitCode> {
  return printToken(name, options, output, (cluster) => cluster.addUser(name, { read, write, admin }));
}

function rotate(name: string, options: NodesOptions, output: Output): Promise<ExitCode> {
  return printToken(name, options, output, (cluster) => cluster.rotateUser(name));
}

/** Prints the token even if a node has not confirmed it, because the caller may have replaced its own. */
async function printToken(
  name: string,
  options: NodesOptions,
  output: Output,
  issue: (cluster: Admin) => Promise<string>,
): Promise<ExitCode> {
  try {
    const token = await withAdmin(options, issue);
    output.result({ name, token }, token);
    return EXIT.done;
  } catch (error) {
    if (!(error instanceof FulcrumError) || error.token === undefined) throw error;
    output.result({ name, token: error.token, error: error.toJSON() }, error.token);
    if (!output.json) output.failure(error);
    return EXIT.outcomeUnknown;
  }
}

async function remove(name: string, options: NodesOptions, output: Output): Promise<void> {
  const users = await withAdmin(options, async (cluster) => {
    // List the users first, because the removal can revoke the caller's own token.
    const before = await cluster.users();
    await cluster.removeUser(name);
    return before.users;
  });
  const existed = users.some((user) => user.name === name);
  const isLast = existed && users.length === 1;
  output.result(
    { name, existed, isLast },
    existed ? `Removed user ${name}` : `There is no user ${name}, and no node accepts that name`,
    ...(isLast ? [NO_USERS_LEFT_MESSAGE] : []),
  );
}

async function disableAuthentication(options: NodesOptions, output: Output): Promise<void> {
  const { isOpen } = await withAdmin(options, async (cluster) => {
    await cluster.openToAll();
    return cluster.users();
  });
  output.result({ isOpen }, isOpen ? OPEN_ACCESS_MESSAGE : ROOT_ONLY_MESSAGE);
}

async function list(options: NodesOptions, output: Output): Promise<void> {
  const { users, isOpen, confirmedAtMs } = await withAdmin(options, (cluster) => cluster.users());
  const shown = (prefixes: readonly string[]): string => prefixes.map((one) => JSON.stringify(one)).join(' ') || '-';
  const rows = users.map(({ name, read, write, admin }) => [name, shown(read), shown(write), shown(admin)]);
  const confirmed = confirmedAtMs === 0 ? null : new Date(confirmedAtMs).toISOString();
  output.result(
    { users, isOpen, confirmed },
    rows.length === 0
      ? `There are no users. ${isOpen ? OPEN_ACCESS_MESSAGE : ROOT_ONLY_MESSAGE}`
      : textTable(['user', 'reads', 'writes', 'administers'], rows, output.style),
    output.style.dim(
      confirmed === null
        ? 'This user list is possibly out of date: the node has not reached a majority since it started'
        : `This user list was confirmed by a majority at ${confirmed}`,
    ),
  );
}
