/** Parses the options of SET. */
import { ErrorReply } from '../resp/reply.js';
import type { CommandArgs } from '../resp/command-args.js';
import { EXPIRY_UNITS, parseExpiry, type ExpiryUnit, type NewExpiry } from './expiry-rules.js';

export interface SetOptions {
  /** `absent` for NX, `present` for XX, or the expected value for IFEQ. */
  readonly condition: 'absent' | 'present' | Uint8Array | undefined;
  /** Whether to return the previous value (the GET option). */
  readonly get: boolean;
  readonly expiry: NewExpiry;
}

export const PLAIN: SetOptions = { condition: undefined, get: false, expiry: 'never' };

export const SYNTAX = new ErrorReply('ERR syntax error');

/** Parses the options, resolving TTLs against the Unix time `nowMs`. Throws the Redis error if they are invalid. */
export function parseSetOptions(words: CommandArgs, nowMs: number): SetOptions {
  if (words.count === 3) return PLAIN;
  let { condition, get, expiry } = PLAIN;
  let hasExpiry = false;
  for (let at = 3; at < words.count; at += 1) {
    const name = words.name(at);
    const unit = EXPIRY_UNITS.get(name);
    if (name === 'GET') get = true;
    else if (unit !== undefined || name === 'KEEPTTL') {
      if (hasExpiry) throw SYNTAX;
      hasExpiry = true;
      expiry = unit === undefined ? 'keep' : expiryIn(words, (at += 1), unit, nowMs);
    } else {
      if (condition !== undefined) throw SYNTAX;
      if (name === 'IFEQ' && at + 1 < words.count) condition = words.bytes((at += 1));
      else if (name === 'NX' || name === 'XX') condition = name === 'NX' ? 'absent' : 'present';
      else throw SYNTAX;
    }
  }
  return { condition, get, expiry };
}

function expiryIn(words: CommandArgs, at: number, unit: ExpiryUnit, nowMs: number): NewExpiry {
  if (at >= words.count) throw SYNTAX;
  return parseExpiry(words.text(at), unit, nowMs, 'set');
}
