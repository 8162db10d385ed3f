/** Converts between the values of the Lua runtime and Redis replies, with the error messages of Redis 7. */
import type { ReplyValue } from 'lua-redis-wasm';
import { ErrorReply, StatusReply, type Protocol, type RespReply } from '../resp/reply.js';
import type { PlainReply } from './messages.js';

/** The runtime raises its own errors as `__RLUA_E__:KIND` or `__RLUA_E__:KIND:NAME`. */
const RUNTIME_ERROR = /__RLUA_E__:([a-z-]+)(?::(.*))?/s;

/** Converts a command's reply to the result of `redis.call`. */
export function luaValueOf(reply: RespReply): ReplyValue {
  if (reply === null || typeof reply === 'number' || typeof reply === 'bigint') return reply;
  if (typeof reply === 'string' || reply instanceof Uint8Array) return Buffer.from(reply);
  if (reply instanceof StatusReply) return { ok: Buffer.from(reply.text) };
  if (reply instanceof ErrorReply) return { err: Buffer.from(reply.message) };
  return (reply as readonly RespReply[]).map(luaValueOf);
}

/**
 * Converts a script's result, given its `redis.setresp` protocol. RESP3 types other than maps take their RESP2 form.
 */
export function plainReplyOf(value: ReplyValue, protocol: Protocol): PlainReply {
  const convert = (item: ReplyValue): PlainReply => plainReplyOf(item, protocol);
  if (value === false && protocol === 2) return null;
  if (typeof value === 'boolean') return Number(value);
  if (value === null || typeof value !== 'object') return value;
  // Cloning a pooled buffer would copy the whole pool.
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (Array.isArray(value)) return { list: value.map(convert) };
  if ('ok' in value) return { status: value.ok.toString() };
  if ('err' in value) return { error: [value.code, value.err].filter((part) => part !== undefined).join(' ') };
  if ('double' in value) return String(value.double).replace('Infinity', 'inf').replace('NaN', 'nan');
  if ('big_number' in value) return convert(value.big_number);
  if ('verbatim_string' in value) return convert(value.verbatim_string.string);
  if ('set' in value) return convert(value.set);
  if (!value.map.every(([name]) => Buffer.isBuffer(name))) return convert(value.map.flat(1));
  return { map: value.map.map(([name, item]) => [(name as Buffer).toString(), convert(item)]) };
}

/** Builds the reply for an error that a script raised and did not catch. */
export function raisedError(raised: string, sha: string, line: number): PlainReply {
  const [, kind, name] = RUNTIME_ERROR.exec(raised) ?? [];
  let message = /^[A-Z][A-Z_]+ /.test(raised) ? raised : `ERR ${raised}`;
  if (kind === 'global-read')
    message = `ERR user_script:${line}: Script attempted to access nonexistent global variable '${name}'`;
  if (kind === 'command-arg-type') message = 'ERR Lua redis lib command arguments must be strings or integers';
  return { error: `${message} script: ${sha}, on @user_script:${line}.` };
}
