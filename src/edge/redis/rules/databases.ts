/**
 * Maps the numbered Redis databases to stored keys. Database 0 has no prefix. A key of database N is stored as
 * `$bytes:dbN:` followed by one character per UTF-8 byte of its stored key in database 0. Database 0 never produces
 * such a key, because it does not escape valid UTF-8 that starts with `db`.
 */
import { isUtf8 } from 'node:buffer';
import { ErrorReply } from '../resp/reply.js';
import { BYTES_PREFIX, isEscaped } from './key-names.js';
import { parseInt64 } from './numbers.js';

export const DATABASE_COUNT = 16;

const PREFIX = /^\$bytes:db([1-9]|1[0-5]):/;

interface DatabaseKey {
  readonly database: number;
  /** The key as database 0 would store it. */
  readonly key: string;
}

/** Parses the argument of SELECT. Returns undefined if there is no such database. */
export function parseDatabase(text: string): number | undefined {
  const index = parseInt64(text);
  return index !== undefined && index >= 0 && index < DATABASE_COUNT ? Number(index) : undefined;
}

export const NO_SUCH_DATABASE = new ErrorReply('ERR DB index is out of range');

/** Returns the stored key for a key, or the stored prefix for a prefix. */
export function withDatabasePrefix(database: number, key: string): string {
  return database === 0 ? key : `${BYTES_PREFIX}db${database}:${Buffer.from(key).toString('latin1')}`;
}

/** The inverse of `withDatabasePrefix`. */
export function splitStoredKey(stored: string): DatabaseKey {
  const match = PREFIX.exec(stored);
  if (match !== null && isEscaped(stored)) {
    const bytes = Buffer.from(stored.slice(match[0].length), 'latin1');
    if (isUtf8(bytes)) return { database: Number(match[1]), key: bytes.toString() };
  }
  return { database: 0, key: stored };
}
