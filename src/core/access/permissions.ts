/**
 * Users and their permissions by key prefix. All users are stored in one document under a reserved key, so every change
 * is a single atomic consensus write.
 */
import { RESERVED_PREFIX } from '../idempotency/idempotency-record.js';
import { compareKeys, endOfPrefix, intersectRanges, type KeyPage, type KeyRange } from '../scan/key-range.js';

export const USERS_KEY = `${RESERVED_PREFIX}users`;

/** The built-in superuser, who authenticates with the cluster secret or a certificate for this name. */
export const ROOT = 'root';

/** `admin` implies `read` and `write`. On the empty prefix it also allows cluster administration. */
export const RIGHTS = ['read', 'write', 'admin'] as const;
export type Right = (typeof RIGHTS)[number];

/** The key prefixes on which a user has each permission. The empty prefix matches every key. */
export type Grants = Readonly<Record<Right, readonly string[]>>;

export interface User extends Grants {
  readonly name: string;
  /** The hex SHA-256 hash of the user's token. */
  readonly token: string;
}

export type Users = ReadonlyMap<string, User>;

/** A versioned snapshot of all users. */
export interface UserSnapshot {
  /** Increases with every change; the highest epoch wins. */
  readonly epoch: number;
  /** Undefined if authentication is disabled. */
  readonly users: Users | undefined;
}

export const NO_USERS: Users = new Map();
/** The state of a new cluster, with authentication disabled. */
export const INITIAL_USER_SNAPSHOT: UserSnapshot = { epoch: 0, users: undefined };
export const USERS_MAX = 10_000;
const PREFIXES_MAX = 1_000;
const USER_NAME = /^[A-Za-z0-9_][A-Za-z0-9_.@-]{0,63}$/;
const TOKEN_HASH = /^[0-9a-f]{64}$/;

export const ALL_RIGHTS: Grants = { read: [], write: [], admin: [''] };

/** Whether `grants` includes the permission on `key`, which may also be a prefix. */
export function hasPermission(grants: Grants, right: Right, key: string): boolean {
  return findGrantingPrefix(grants, right, key) !== undefined;
}

/** Returns the prefix that grants the permission on `key`, if any. */
export function findGrantingPrefix(grants: Grants, right: Right, key: string): string | undefined {
  return (
    findMatchingPrefix(grants[right], key) ?? (right === 'admin' ? undefined : findMatchingPrefix(grants.admin, key))
  );
}

function findMatchingPrefix(prefixes: readonly string[], key: string): string | undefined {
  for (const prefix of prefixes) if (key.startsWith(prefix)) return prefix;
  return undefined;
}

/** Returns the readable parts of a range as disjoint subranges, in scan order. */
export function readableSubranges(grants: Grants, range: KeyRange): readonly KeyRange[] {
  const prefixes = [...grants.read, ...grants.admin].toSorted(compareKeys);
  const outer = prefixes.filter((prefix, index) => findMatchingPrefix(prefixes.slice(0, index), prefix) === undefined);
  const parts: { from: string; to: string; reverse: boolean }[] = [];
  for (const prefix of outer) {
    const part = intersectRanges(range, { from: prefix, to: endOfPrefix(prefix) });
    if (part.to !== '' && compareKeys(part.from, part.to) >= 0) continue;
    const last = parts.at(-1);
    if (last?.to === part.from && last.to !== '') last.to = part.to;
    else parts.push({ ...part });
  }
  return range.reverse ? parts.reverse() : parts;
}

/** Adjusts the last page of a readable subrange so that the scan continues with the next subrange. */
export function continueAtNextSubrange<Page extends Pick<KeyPage, 'through'>>(
  page: Page,
  part: KeyRange,
  isLast: boolean,
): Page {
  if (page.through !== null || isLast) return page;
  return { ...page, through: part.reverse ? part.from : part.to };
}

/** Compares two token hashes in constant time. */
export function sameToken(given: string, expected: string): boolean {
  let difference = given.length ^ expected.length;
  for (let i = 0; i < expected.length; i += 1) difference |= given.charCodeAt(i) ^ expected.charCodeAt(i);
  return difference === 0;
}

/** Returns an error message if a new user's name or permissions are invalid. */
export function userProblem(name: string, grants: Grants): string | undefined {
  if (!USER_NAME.test(name)) return 'a user name must be 1 to 64 letters, digits, "-", "_", "." or "@"';
  if (name === ROOT) return `${ROOT} is a built-in user with all permissions`;
  const prefixes = RIGHTS.flatMap((right) => grants[right]);
  if (prefixes.length === 0) return 'a user needs at least one permission: grant read, write or admin on a prefix';
  if (prefixes.length > PREFIXES_MAX) return `a user may have permissions on at most ${PREFIXES_MAX} prefixes`;
  const isValid = prefixes.every((prefix) => prefix.isWellFormed() && !prefix.startsWith(RESERVED_PREFIX));
  return isValid ? undefined : 'a prefix must be valid Unicode and must not start with the reserved character U+0000';
}

export function formatUserSnapshot({ epoch, users }: UserSnapshot): string {
  return JSON.stringify({ epoch, users: users === undefined ? null : [...users.values()] });
}

/** Parses the output of {@link formatUserSnapshot}. Returns undefined if it is malformed. */
export function parseUserSnapshot(text: string): UserSnapshot | undefined {
  let snapshot: unknown;
  try {
    snapshot = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof snapshot !== 'object' || snapshot === null) return undefined;
  const { epoch, users } = snapshot as { readonly epoch?: unknown; readonly users?: unknown };
  if (typeof epoch !== 'number' || !Number.isSafeInteger(epoch) || epoch < 0) return undefined;
  if (users === null) return { epoch, users: undefined };
  if (!Array.isArray(users) || !users.every(isUser)) return undefined;
  return { epoch, users: new Map(users.map((user) => [user.name, user])) };
}

function isUser(value: unknown): value is User {
  if (typeof value !== 'object' || value === null) return false;
  const { name, token, ...grants } = value as Partial<User>;
  const isHash = typeof token === 'string' && TOKEN_HASH.test(token);
  return typeof name === 'string' && isHash && RIGHTS.every((right) => isStringArray(grants[right]));
}

function isStringArray(value: unknown): boolean {
  return Array.isArray(value) && value.every((one) => typeof one === 'string');
}
