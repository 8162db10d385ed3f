/** Parses the options of SET. */
import { ErrorReply } from '../resp/reply.js';
import type { CommandArgs } from '../resp/command-args.js';
import { EXPIRY_UNITS, parseExpiry, type NewExpiry } from './expiry-rules.js';

export interface SetOptions {
  /** `absent` for NX, `present` for XX, or the expected value for IFEQ. */
  readonly condition: 'absent' | 'present' | Uint8Array | undefined;
  /** Whether to return the previous value (the GET option). */
  readonly get: boolean;
  readonly expiry: NewExpiry;
}

export const DEFAULT_SET_OPTIONS: SetOptions = { condition: undefined, get: false, expiry: 'never' };

export const SYNTAX_ERROR = new ErrorReply('ERR syntax error');

/** Parses the options, resolving TTLs against the Unix time `nowMs`. Throws the Redis error if they are invalid. */
export function parseSetOptions(words: CommandArgs, nowMs: number): SetOptions {
  if (words.count === 3) return DEFAULT_SET_OPTIONS;
  let { condition, get } = DEFAULT_SET_OPTIONS;
  // As in Redis, an option may be repeated, and the time is checked after the syntax.
  let expiryAt: number | undefined;
  for (let at = 3; at < words.count; at += 1) {
    const name = words.name(at);
    const hasArgument = at + 1 < words.count;
    if (name === 'GET') get = true;
    else if (name === 'KEEPTTL' || (EXPIRY_UNITS.has(name) && hasArgument)) {
      if (expiryAt !== undefined && words.name(expiryAt) !== name) throw SYNTAX_ERROR;
      expiryAt = at;
      if (name !== 'KEEPTTL') at += 1;
    } else if (name === 'IFEQ' && hasArgument && condition === undefined) condition = words.bytes((at += 1));
    else condition = existenceCondition(name, condition);
  }
  return { condition, get, expiry: expiryAt === undefined ? 'never' : expiryIn(words, expiryAt, nowMs) };
}

function existenceCondition(name: string, before: SetOptions['condition']): 'absent' | 'present' {
  const condition = name === 'NX' ? 'absent' : 'present';
  if ((name !== 'NX' && name !== 'XX') || (before ?? condition) !== condition) throw SYNTAX_ERROR;
  return condition;
}

function expiryIn(words: CommandArgs, at: number, nowMs: number): NewExpiry {
  const unit = EXPIRY_UNITS.get(words.name(at));
  return unit === undefined ? 'keep' : parseExpiry(words.text(at + 1), unit, nowMs, 'set');
}
