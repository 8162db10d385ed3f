/** The table of supported commands, and the COMMAND introspection command. */
import { MapReply, ErrorReply, type RespReply } from '../resp/reply.js';
import { CLIENT_COMMANDS } from './clients.js';
import type { CommandCall, Command } from './command.js';
import { CONNECTION_COMMANDS } from './connection.js';
import { COUNTER_COMMANDS } from './counters.js';
import { FULCRUM_COMMANDS } from './fulcrum.js';
import { GENERIC_KEY_COMMANDS } from './keys.js';
import { PUBSUB_COMMANDS } from './pubsub.js';
import { LISTING_COMMANDS } from './listing.js';
import { SCRIPT_COMMANDS } from './scripts.js';
import { SERVER_COMMANDS } from './server.js';
import { STRING_COMMANDS } from './strings.js';
import { TRANSACTION_COMMANDS } from './transactions.js';

const COMMAND: Command = { name: 'COMMAND', arity: -1, summary: 'Describes the supported commands.', run: command };

/** Commands by their COMMAND DOCS group. */
const COMMANDS_BY_GROUP: ReadonlyMap<string, readonly Command[]> = new Map([
  ['string', [...STRING_COMMANDS, ...COUNTER_COMMANDS]],
  ['generic', [...GENERIC_KEY_COMMANDS, ...LISTING_COMMANDS]],
  ['connection', [...CONNECTION_COMMANDS, ...CLIENT_COMMANDS]],
  ['transactions', TRANSACTION_COMMANDS],
  ['scripting', SCRIPT_COMMANDS],
  ['pubsub', PUBSUB_COMMANDS],
  ['server', [...SERVER_COMMANDS, ...FULCRUM_COMMANDS, COMMAND]],
]);

export const REDIS_COMMANDS: ReadonlyMap<string, Command> = new Map(
  [...COMMANDS_BY_GROUP.values()].flat().map((one) => [one.name, one]),
);

/** Commands by upper-case and lower-case name, so that most lookups need no case conversion. */
const COMMANDS_BY_SPELLING: ReadonlyMap<string, Command> = new Map(
  [...REDIS_COMMANDS].flatMap(([name, one]) => [
    [name, one],
    [name.toLowerCase(), one],
  ]),
);

export function commandNamed(name: string): Command | undefined {
  return COMMANDS_BY_SPELLING.get(name) ?? COMMANDS_BY_SPELLING.get(name.toUpperCase());
}

function command({ words }: CommandCall): RespReply {
  const named = Array.from({ length: Math.max(0, words.count - 2) }, (_, index) => words.name(index + 2));
  switch (words.count === 1 ? 'ALL' : words.name(1)) {
    case 'ALL':
      return [...REDIS_COMMANDS.values()].map(commandInfoReply);
    case 'COUNT':
      return REDIS_COMMANDS.size;
    case 'LIST':
      return [...REDIS_COMMANDS.keys()].map((name) => name.toLowerCase());
    case 'INFO':
      return (named.length === 0 ? [...REDIS_COMMANDS.keys()] : named).map((name) => {
        const one = REDIS_COMMANDS.get(name);
        return one === undefined ? null : commandInfoReply(one);
      });
    case 'DOCS':
      return commandDocsReply(named);
    default:
      throw new ErrorReply('ERR Unsupported subcommand. Use COMMAND, or COMMAND COUNT, DOCS, INFO or LIST.');
  }
}

/** Builds a COMMAND entry in Redis 7 format: name, arity, flags, key positions and four unused lists. */
function commandInfoReply({ name, arity, keys = [0, 0, 0], isWrite, isOpen }: Command): RespReply {
  const flags = [isWrite === true ? 'write' : 'readonly', ...(isOpen === true ? ['no_auth'] : [])];
  return [name.toLowerCase(), arity, flags, ...keys, [], [], [], []];
}

function commandDocsReply(named: readonly string[]): RespReply {
  const entries = [...COMMANDS_BY_GROUP].flatMap(([group, commands]) =>
    commands
      .filter(({ name }) => named.length === 0 || named.includes(name))
      .map(({ name, summary }): [string, RespReply] => {
        const fields = new MapReply([
          ['summary', summary],
          ['since', '1.0.0'],
          ['group', group],
        ]);
        return [name.toLowerCase(), fields];
      }),
  );
  return new MapReply(entries);
}
