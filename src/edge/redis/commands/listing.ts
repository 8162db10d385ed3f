/** SCAN, KEYS, DBSIZE and FLUSHDB. They list keys from enough nodes to cover the entire keyspace. */
import type { ListKeysOptions } from '../../../client/scan/key-pages.js';
import { defaultLevel } from '../../../core/policy.js';
import { withDatabasePrefix, splitStoredKey } from '../rules/databases.js';
import { literalPrefix, matchesGlob } from '../rules/glob.js';
import { BYTES_PREFIX, bytesOfKey, latin1OfKey } from '../rules/key-names.js';
import { parseSafeInteger } from '../rules/numbers.js';
import { SYNTAX_ERROR } from '../rules/set-options.js';
import { ErrorReply, OK, type RespReply } from '../resp/reply.js';
import type { CommandArgs } from '../resp/command-args.js';
import type { RedisSession } from '../session.js';
import type { CommandCall, Command } from './command.js';
import { runInBatches } from './multi-key.js';

const START_CURSOR = '0';
/** Redis promises only "a few tens" of keys. Programs may pass a reply to an EXEC, which takes at most 100 keys. */
const COUNT_DEFAULT = 50;
/** Maximum number of keys in one SCAN reply. */
const COUNT_MAX = 10_000;
const KEYS_MAX = 100_000;
/** Maximum number of keys per request to a node. */
const PAGE_KEYS_MAX = 1_000;

export const LISTING_COMMANDS: readonly Command[] = [
  {
    name: 'SCAN',
    arity: -2,
    isBarrier: true,
    isKeyspaceWide: true,
    summary: 'Iterates over keys with a cursor.',
    run: scan,
  },
  {
    name: 'KEYS',
    arity: 2,
    isBarrier: true,
    isKeyspaceWide: true,
    summary: 'Returns up to 100,000 keys that match a pattern.',
    run: keys,
  },
  {
    name: 'DBSIZE',
    arity: 1,
    isBarrier: true,
    isKeyspaceWide: true,
    summary: 'Counts the keys by scanning all of them.',
    run: dbsize,
  },
  flushCommand('FLUSHDB', 'the selected database', listDatabaseKeys),
  flushCommand('FLUSHALL', 'all databases', ({ store }) => store.listKeys()),
];

type KeyLister = (session: RedisSession) => AsyncIterable<readonly string[]>;

interface ScanOptions {
  readonly pattern: string;
  readonly count: number;
  /** True if SCAN's TYPE filter can match no key, because it names a type other than `string`. */
  readonly isEmpty: boolean;
}

/**
 * Returns at most COUNT keys. A call examines as many keys as would have held COUNT matches in the previous call, up to
 * a full page, so that a selective pattern does not multiply the round trips to the nodes.
 */
async function scan({ words, session, endpoint }: CommandCall): Promise<RespReply> {
  const cursor = words.text(1);
  const { pattern, count, isEmpty } = scanOptionsIn(words);
  const position = cursor === START_CURSOR ? { after: undefined, keysPerMatch: 1 } : endpoint.scanCursors.find(cursor);
  if (position === undefined) throw unknownCursor(cursor);
  if (isEmpty) return [START_CURSOR, []];
  const pageSize = Math.min(Math.ceil(count * position.keysPerMatch), PAGE_KEYS_MAX);
  const found: string[] = [];
  let examined = 0;
  for await (const { listed, matches } of listMatches(session, pattern, { after: position.after, pageSize })) {
    found.push(...matches);
    examined += listed.length;
    if (examined < Math.max(count, pageSize) && found.length < count) continue;
    const after = found.length > count ? found[count - 1]! : listed.at(-1)!;
    const next = endpoint.scanCursors.keep({ after, keysPerMatch: examined / found.length });
    return [next, found.slice(0, count).map(redisKeyOf)];
  }
  return [START_CURSOR, found.map(redisKeyOf)];
}

function scanOptionsIn(words: CommandArgs): ScanOptions {
  let [pattern, count, isEmpty] = ['*', COUNT_DEFAULT, false];
  for (let at = 2; at < words.count; at += 2) {
    if (at + 1 >= words.count) throw SYNTAX_ERROR;
    const name = words.name(at);
    if (name === 'MATCH') pattern = words.bytes(at + 1).toString('latin1');
    else if (name === 'TYPE') isEmpty = words.name(at + 1) !== 'STRING';
    else if (name === 'COUNT') count = parseSafeInteger(words.text(at + 1));
    else throw SYNTAX_ERROR;
  }
  if (count < 1) throw SYNTAX_ERROR;
  return { pattern, count: Math.min(count, COUNT_MAX), isEmpty };
}

async function keys({ words, session }: CommandCall): Promise<RespReply> {
  const pattern = words.bytes(1).toString('latin1');
  const found: Uint8Array[] = [];
  for await (const { matches } of listMatches(session, pattern)) {
    found.push(...matches.map(redisKeyOf));
    if (found.length > KEYS_MAX)
      throw new ErrorReply(`ERR More than ${KEYS_MAX} keys match. Use SCAN to list them in batches.`);
  }
  return found;
}

async function dbsize({ session }: CommandCall): Promise<RespReply> {
  let count = 0;
  for await (const { matches } of listMatches(session, '*')) count += matches.length;
  return count;
}

function flushCommand(name: string, scope: string, list: KeyLister): Command {
  const summary = `Deletes the keys of ${scope}, not atomically. Fails if there are more than 100,000.`;
  return {
    name,
    arity: -1,
    isBarrier: true,
    isKeyspaceWide: true,
    isWrite: true,
    summary,
    run: (call) => flush(call, list),
  };
}

/** Deletes every listed key that the client may read, except locks in use. Deletes nothing if there are more than `KEYS_MAX`. */
async function flush(call: CommandCall, list: KeyLister): Promise<RespReply> {
  const { words, session } = call;
  if (words.count > 2 || (words.count === 2 && !['ASYNC', 'SYNC'].includes(words.name(1)))) throw SYNTAX_ERROR;
  const found: string[] = [];
  for await (const some of list(session)) {
    found.push(...some);
    if (found.length > KEYS_MAX)
      throw new ErrorReply(
        `ERR There are more than ${KEYS_MAX} keys, and none was removed. Delete them in batches with SCAN and UNLINK.`,
      );
  }
  await runInBatches(call, found, (key) => session.turns.deleteUnlessLock(key, session.level));
  return OK;
}

interface PagingOptions extends Pick<ListKeysOptions, 'pageSize' | 'confirmed'> {
  readonly after?: string | undefined;
}

/** Stored keys that may have a value, and the prefix under which they were listed. */
interface CandidateKeys {
  readonly prefix: string;
  readonly keys: readonly string[];
}

async function* listDatabaseKeys(session: RedisSession): AsyncGenerator<readonly string[], void, undefined> {
  for await (const page of listCandidateKeys(session, '*', {}))
    yield filterMatchingKeys(page.keys, session.database, '*');
}

/** Returns the stored keys that belong to the database and match the pattern. */
function filterMatchingKeys(stored: readonly string[], selected: number, pattern: string): string[] {
  return stored.filter((one) => {
    const { database, key } = splitStoredKey(one);
    return database === selected && (pattern === '*' || matchesGlob(pattern, latin1OfKey(key)));
  });
}

/** Yields pages of the listed keys, each with its matches that have a value at the session's level. */
async function* listMatches(
  session: RedisSession,
  pattern: string,
  paging?: PagingOptions,
): AsyncGenerator<{ readonly listed: readonly string[]; readonly matches: readonly string[] }, void, undefined> {
  const confirmed = (session.level ?? defaultLevel(session.store.cluster.policy)) === 'QUORUM';
  for await (const page of listCandidateKeys(session, pattern, { ...paging, confirmed })) {
    const matches = filterMatchingKeys(page.keys, session.database, pattern);
    yield { listed: page.keys, matches: confirmed ? matches : await existingAmong(session, page, matches) };
  }
}

/**
 * Returns the matching candidates that have a value. A candidate may only be locked by a transaction, or remain on a
 * replica that missed its deletion. A scan at QUORUM confirms most of them. The others are read as EXISTS reads them,
 * because the scan can miss a recent write at ONE.
 */
async function existingAmong(
  session: RedisSession,
  page: CandidateKeys,
  matches: readonly string[],
): Promise<string[]> {
  const [from] = matches;
  if (from === undefined) return [];
  const limit = Math.min(page.keys.indexOf(matches.at(-1)!) - page.keys.indexOf(from) + 1, PAGE_KEYS_MAX);
  const confirmed = new Set((await session.store.pageKeys({ prefix: page.prefix, from, limit, level: 'QUORUM' })).keys);
  const doubtful = matches.filter((key) => !confirmed.has(key));
  const reads = await Promise.all(doubtful.map((key) => session.turns.read(key, session.level)));
  const absent = new Set(doubtful.filter((_, at) => !reads[at]!.found));
  return matches.filter((key) => !absent.has(key));
}

function redisKeyOf(stored: string): Uint8Array {
  return bytesOfKey(splitStoredKey(stored).key);
}

/**
 * Yields pages of candidates that include the selected database's matches, narrowed to the pattern's literal prefix if
 * it has one.
 */
async function* listCandidateKeys(
  { store, database }: RedisSession,
  pattern: string,
  { after, ...paging }: PagingOptions,
): AsyncGenerator<CandidateKeys, void, undefined> {
  const prefix = literalPrefix(pattern);
  // Narrow the scan by prefix only if the prefix is ASCII. Other bytes are encoded differently in text keys and binary
  // keys, so matches would be missed.
  const isPlain = /^[!-~ ]+$/.test(prefix) && !prefix.startsWith(BYTES_PREFIX[0]!);
  const isPastBytes = after !== undefined && !after.startsWith(withDatabasePrefix(database, BYTES_PREFIX));
  const prefixes = isPlain ? (isPastBytes ? [prefix] : [BYTES_PREFIX + prefix, prefix]) : [''];
  const from = after === undefined ? '' : `${after}\u0000`;
  for (const one of prefixes.map((text) => withDatabasePrefix(database, text))) {
    const isWithin = after === undefined || after.startsWith(one);
    const range: ListKeysOptions = { prefix: one, from: isWithin ? from : '' };
    for await (const some of store.listKeys({ ...range, ...paging })) yield { prefix: one, keys: some };
  }
}

function unknownCursor(cursor: string): ErrorReply {
  const why = 'the cursor came from another Redis endpoint, or newer scans have evicted it';
  return new ErrorReply(`ERR Unknown cursor ${cursor}: ${why}. Restart with SCAN 0.`);
}
