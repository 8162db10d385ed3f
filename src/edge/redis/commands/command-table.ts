/** The table of supported commands, and the COMMAND introspection command. */
import { MapReply, ErrorReply, type RespReply } from '../resp/reply.js';
import { CLIENTS } from './clients.js';
import type { CommandCall, Command } from './command.js';
import { CONNECTION } from './connection.js';
import { COUNTERS } from './counters.js';
import { FULCRUM } from './fulcrum.js';
import { KEYS } from './keys.js';
import { PUBSUB } from './pubsub.js';
import { LISTING } from './listing.js';
import { SCRIPTS } from './scripts.js';
import { SERVER } from './server.js';
import { STRINGS } from './strings.js';
import { TRANSACTIONS } from './transactions.js';

const COMMAND: Command = { name: 'COMMAND', arity: -1, summary: 'Describes the supported commands.', run: command };

/** Commands by their COMMAND DOCS group. */
const GROUPS: ReadonlyMap<string, readonly Command[]> = new Map([
  ['string', [...STRINGS, ...COUNTERS]],
  ['generic', [...KEYS, ...LISTING]],
  ['connection', [...CONNECTION, ...CLIENTS]],
  ['transactions', TRANSACTIONS],
  ['scripting', SCRIPTS],
  ['pubsub', PUBSUB],
  ['server', [...SERVER, ...FULCRUM, COMMAND]],
]);

export const REDIS_COMMANDS: ReadonlyMap<string, Command> = new Map(
  [...GROUPS.values()].flat().map((one) => [one.name, one]),
);

/** Commands by upper-case and lower-case name, so that most lookups need no case conversion. */
const AS_WRITTEN: ReadonlyMap<string, Command> = new Map(
  [...REDIS_COMMANDS].flatMap(([name, one]) => [
    [name, one],
    [name.toLowerCase(), one],
  ]),
);

export function commandNamed(name: string): Command | undefined {
  return AS_WRITTEN.get(name) ?? AS_WRITTEN.get(name.toUpperCase());
}

function command({ words }: CommandCall): RespReply {
  const named = Array.from({ length: Math.max(0, words.count - 2) }, (_, index) => words.name(index + 2));
  switch (words.count === 1 ? 'ALL' : words.name(1)) {
    case 'ALL':
      return [...REDIS_COMMANDS.values()].map(described);
    case 'COUNT':
      return REDIS_COMMANDS.size;
    case 'LIST':
      return [...REDIS_COMMANDS.keys()].map((name) => name.toLowerCase());
    case 'INFO':
      return (named.length === 0 ? [...REDIS_COMMANDS.keys()] : named).map((name) => {
        const one = REDIS_COMMANDS.get(name);
        return one === undefined ? null : described(one);
      });
    case 'DOCS':
      return documented(named);
    default:
      throw new ErrorReply('ERR Unsupported subcommand. Use COMMAND, or COMMAND COUNT, DOCS, INFO or LIST.');
  }
}

/** Builds a COMMAND entry in Redis 7 format: name, arity, flags, key positions and four unused lists. */
function described({ name, arity, keys = [0, 0, 0], isWrite, isOpen }: Command): RespReply {
  const flags = [isWrite === true ? 'write' : 'readonly', ...(isOpen === true ? ['no_auth'] : [])];
  return [name.toLowerCase(), arity, flags, ...keys, [], [], [], []];
}

function documented(named: readonly string[]): RespReply {
  const entries = [...GROUPS].flatMap(([group, commands]) =>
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
