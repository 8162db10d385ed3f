/** CLIENT subcommands. They apply only to the calling connection. */
import { ErrorReply, OK, type RespReply } from '../resp/reply.js';
import type { CommandCall, Command } from './command.js';
import { runClientTracking } from './pubsub.js';
import { parseClientName } from './connection.js';

export const CLIENT_COMMANDS: readonly Command[] = [
  {
    name: 'CLIENT',
    arity: -2,
    isBarrier: true,
    duringMulti: 'refused',
    summary: 'Inspects or configures this connection.',
    run: client,
  },
];

const SUBCOMMANDS: Readonly<Record<string, (call: CommandCall) => RespReply | Promise<RespReply>>> = {
  ID: ({ session }) => session.id,
  GETNAME: ({ session }) => (session.name === '' ? null : session.name),
  SETNAME: setName,
  SETINFO: setInfo,
  INFO: info,
  LIST: info,
  REPLY: setReplyMode,
  TRACKING: runClientTracking,
  // No-ops: Fulcrum neither evicts clients nor tracks key access times.
  'NO-EVICT': () => OK,
  'NO-TOUCH': () => OK,
};

function client(call: CommandCall): RespReply | Promise<RespReply> {
  const name = call.words.name(1);
  const part = SUBCOMMANDS[name];
  if (part !== undefined) return part(call);
  throw new ErrorReply(`ERR CLIENT ${name} is not supported. Use ${Object.keys(SUBCOMMANDS).join(', ')}.`);
}

function setName({ words, session }: CommandCall): RespReply {
  session.name = parseClientName(words, singleArgumentIndex(words.count));
  return OK;
}

function setInfo({ words, session }: CommandCall): RespReply {
  const value = parseClientName(words, singleArgumentIndex(words.count - 1) + 1);
  const name = words.name(2);
  if (name === 'LIB-NAME') session.library = value;
  else if (name === 'LIB-VER') session.libraryVersion = value;
  else throw new ErrorReply(`ERR Unrecognized option '${words.text(2)}'`);
  return OK;
}

function info({ session, endpoint }: CommandCall): RespReply {
  const ageSeconds = Math.floor((endpoint.clock.monotonicMs() - session.sinceMs) / 1_000);
  const fields = {
    id: session.id,
    addr: session.address,
    name: session.name,
    age: ageSeconds,
    db: session.database,
    user: session.user ?? 'default',
    resp: session.protocol,
    'lib-name': session.library,
    'lib-ver': session.libraryVersion,
  };
  return `${Object.entries(fields)
    .map(([name, value]) => `${name}=${value}`)
    .join(' ')}\n`;
}

function setReplyMode({ words, session }: CommandCall): RespReply {
  const how = words.name(singleArgumentIndex(words.count));
  if (how !== 'ON' && how !== 'OFF' && how !== 'SKIP') throw new ErrorReply('ERR syntax error');
  session.replies = how === 'ON' ? 'on' : how === 'OFF' ? 'off' : 'skip';
  return OK;
}

/** Checks that the subcommand has exactly one argument, and returns that argument's index. */
function singleArgumentIndex(count: number): number {
  if (count === 3) return 2;
  throw new ErrorReply("ERR wrong number of arguments for 'client' command");
}
