/** Connection commands: handshake, authentication, PING, SELECT, WAIT, QUIT and RESET. */
import { trimToken } from '../../../core/access/token.js';
import { MapReply, ErrorReply, OK, StatusReply, type RespReply } from '../resp/reply.js';
import { SYNTAX_ERROR } from '../rules/set-options.js';
import { NO_AUTH } from '../error-replies.js';
import { NO_SUCH_DATABASE, parseDatabase } from '../rules/databases.js';
import { NOT_AN_INTEGER, parseInt64, parseSafeInteger } from '../rules/numbers.js';
import type { CommandArgs } from '../resp/command-args.js';
import type { CommandCall, Command } from './command.js';
import { REDIS_VERSION } from './server.js';

/** The user name that Redis clients send when they are configured with only a password. */
const DEFAULT_USER = 'default';

export const CONNECTION_COMMANDS: readonly Command[] = [
  { name: 'PING', arity: -1, isOpen: true, summary: 'Returns PONG, or the given text.', run: ping },
  { name: 'ECHO', arity: 2, summary: 'Returns the given text.', run: ({ words }) => words.bytes(1) },
  {
    name: 'HELLO',
    arity: -1,
    isOpen: true,
    isBarrier: true,
    duringMulti: 'refused',
    summary: 'Selects the protocol version, RESP2 or RESP3.',
    run: hello,
  },
  {
    name: 'AUTH',
    arity: -2,
    isOpen: true,
    isBarrier: true,
    duringMulti: 'refused',
    summary: 'Authenticates the connection.',
    run: auth,
  },
  { name: 'SELECT', arity: 2, isBarrier: true, summary: 'Selects a database, 0 to 15.', run: select },
  {
    name: 'WAIT',
    arity: 3,
    isBarrier: true,
    summary: 'Returns how many replicas beyond the first stored the last write.',
    run: wait,
  },
  {
    name: 'QUIT',
    arity: -1,
    isOpen: true,
    isBarrier: true,
    duringMulti: 'atOnce',
    summary: 'Ends the connection.',
    run: quit,
  },
  {
    name: 'RESET',
    arity: 1,
    isOpen: true,
    isBarrier: true,
    duringMulti: 'atOnce',
    summary: 'Resets the connection to its initial state.',
    run: reset,
  },
];

/** In RESP2 subscriber mode, PING returns an array, as in Redis. */
function ping({ words, session }: CommandCall): RespReply {
  if (words.count > 2) throw new ErrorReply("ERR wrong number of arguments for 'ping' command");
  if (session.protocol === 2 && session.subscriptions !== undefined)
    return ['pong', words.count === 1 ? '' : words.bytes(1)];
  return words.count === 1 ? new StatusReply('PONG') : words.bytes(1);
}

async function hello(call: CommandCall): Promise<RespReply> {
  const { words, session } = call;
  const protocol = words.count === 1 ? session.protocol : Number(words.text(1));
  if (protocol !== 2 && protocol !== 3) throw new ErrorReply('NOPROTO unsupported protocol version');
  let name: string | undefined;
  for (let at = 2; at < words.count;) {
    const option = words.name(at);
    if (option === 'AUTH' && at + 2 < words.count) {
      await authenticateSession(call, tokenOf(words, at + 1, at + 2));
      at += 3;
    } else if (option === 'SETNAME' && at + 1 < words.count) {
      name = parseClientName(words, at + 1);
      at += 2;
    } else throw SYNTAX_ERROR;
  }
  if (!session.isIn) throw NO_AUTH;
  session.protocol = protocol;
  session.name = name ?? session.name;
  return new MapReply([
    ['server', 'fulcrum'],
    ['version', REDIS_VERSION],
    ['proto', protocol],
    ['id', session.id],
    ['mode', 'standalone'],
    ['role', 'master'],
    ['modules', []],
  ]);
}

async function auth(call: CommandCall): Promise<RespReply> {
  const { words } = call;
  if (words.count > 3) throw SYNTAX_ERROR;
  await authenticateSession(call, words.count === 2 ? words.text(1) : tokenOf(words, 1, 2));
  return OK;
}

async function authenticateSession({ session, endpoint }: CommandCall, token: string): Promise<void> {
  const entry = await endpoint.authenticate(token);
  // A connection that closed meanwhile would never release the client, which counts towards the limit on users.
  if (endpoint.sessions.has(session.id)) session.enter(entry);
  else entry.leave();
}

/** Builds the `name:secret` token. Without a user name, the password is the complete token. */
function tokenOf(words: CommandArgs, user: number, secret: number): string {
  const name = words.text(user);
  return trimToken(name === DEFAULT_USER || name === '' ? words.text(secret) : `${name}:${words.text(secret)}`);
}

/** Reads a client name, rejecting characters that would corrupt the output of CLIENT LIST. */
export function parseClientName(words: CommandArgs, at: number): string {
  const name = words.text(at);
  if (/^[!-~]*$/.test(name)) return name;
  throw new ErrorReply('ERR Client names cannot contain spaces, newlines or special characters.');
}

function select({ words, session }: CommandCall): RespReply {
  const database = parseDatabase(words.text(1));
  if (database === undefined) throw parseInt64(words.text(1)) === undefined ? NOT_AN_INTEGER : NO_SUCH_DATABASE;
  session.database = database;
  return OK;
}

/**
 * Implements WAIT: returns how many replicas beyond the first durably stored this connection's last write. Unlike in
 * Redis, it never blocks.
 */
function wait({ words, session }: CommandCall): RespReply {
  parseSafeInteger(words.text(1));
  parseSafeInteger(words.text(2));
  return Math.max(0, (session.lastWrite?.durableCopies ?? 0) - 1);
}

function quit({ session }: CommandCall): RespReply {
  session.isEnding = true;
  return OK;
}

function reset({ session, endpoint }: CommandCall): RespReply {
  session.reset(endpoint.anonymousUser);
  return new StatusReply('RESET');
}
