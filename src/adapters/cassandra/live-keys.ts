/** Finds out which keys have a value. Reads at ALL, so a value that only one replica holds counts. */
import { CLOCK_BOUND_MS } from '../../core/defaults.js';
import { FulcrumError, invalidArgument } from '../../core/errors.js';
import { isReservedKey } from '../../core/idempotency/idempotency-record.js';
import type { Micros } from '../../core/register/ballot.js';
import type { CqlResult } from './cql.js';
import { isReadFailure } from './failures.js';
import { groupsOf, type MaintenanceSession } from './maintenance-session.js';
import { decodeRow } from './rows.js';
import { valuePreservingStatement } from './schema.js';

export const READ_TTLS = valuePreservingStatement(
  'SELECT key, ttl(revision) AS ttl FROM fulcrum_values WHERE key IN ?',
);
export const READ_STATES = valuePreservingStatement('SELECT key, state FROM fulcrum_values WHERE key IN ?');
export const READ_TOKENS = valuePreservingStatement(
  'SELECT token(key) AS position, key, ttl(revision) AS ttl FROM fulcrum_values WHERE token(key) >= ? AND token(key) <= ? LIMIT ?',
);
export const READ_PARTITIONER = valuePreservingStatement('SELECT partitioner FROM system.local');

const TTLS_PER_QUERY = 50;
/** How many key states one query fetches. The number is small because each state may hold a value of 1 MiB. */
const STATES_PER_QUERY = 10;
const SERIAL_READ_CONCURRENCY = 32;
const ROWS_PER_PAGE = 500;
/** The row of a deleted or expired value stays for an hour, so a row with a longer TTL has a value. */
const LIVE_ABOVE_TTL_S = 3_630;

export const FIRST_TOKEN = -(2n ** 63n);
const TOKEN_RING_SIZE = 2n ** 64n;
const LAST_TOKEN = FIRST_TOKEN + TOKEN_RING_SIZE - 1n;
/** A token range this narrow holds at most a few hundred rows, so tombstones cannot be why it fails. */
const TOKEN_RANGE_WIDTH_MIN = 2n ** 32n;

/**
 * Returns the keys that must stay in the index, in their given order. A value that Paxos has accepted but not committed
 * is invisible at ALL, and any later SERIAL read would commit it. Each key without a value is therefore read at SERIAL,
 * which Cassandra allows for only one key per statement.
 */
export async function filterLiveKeys(session: MaintenanceSession, keys: readonly string[]): Promise<string[]> {
  const live = new Set(await filterCommittedKeys(session, keys));
  const rows: CqlResult['rows'][] = [];
  await session.each(
    keys.filter((key) => !live.has(key)),
    async (key) => rows.push((await session.run(READ_TTLS, [[key]], 'SERIAL')).rows),
    SERIAL_READ_CONCURRENCY,
  );
  for (const key of await liveKeysOfRows(session, rows.flat())) live.add(key);
  return keys.filter((key) => live.has(key));
}

/** Returns the keys that have a committed value, in their given order. This is enough for an estimate. */
export async function filterCommittedKeys(session: MaintenanceSession, keys: readonly string[]): Promise<string[]> {
  const found = await Promise.all(groupsOf(keys, TTLS_PER_QUERY).map((group) => session.all(READ_TTLS, [group])));
  const live = new Set(await liveKeysOfRows(session, found.flat()));
  return keys.filter((key) => live.has(key));
}

/**
 * Returns the keys of the rows that have a value. A row's TTL usually shows this, so most values need not be fetched.
 */
async function liveKeysOfRows(session: MaintenanceSession, rows: CqlResult['rows']): Promise<string[]> {
  const live: string[] = [];
  const unsure: string[] = [];
  for (const { key, ttl } of rows)
    (ttl === null || (ttl as number) > LIVE_ABOVE_TTL_S ? live : unsure).push(key as string);
  if (unsure.length === 0) return live;
  const now: Micros = ((await session.nowMs()) - CLOCK_BOUND_MS) * 1_000;
  await session.each(groupsOf(unsure, STATES_PER_QUERY), async (group) => {
    for (const row of await session.all(READ_STATES, [group])) {
      const { state } = decodeRow(row);
      if (state !== null && state.hasValue && !state.isExpired(now)) live.push(row['key'] as string);
    }
  });
  return live;
}

interface TokenPage {
  readonly keys: readonly string[];
  /** The token at which to continue. */
  readonly next: bigint;
  /** The fraction of the token ring that lies before `next`. */
  readonly done: number;
}

/** Lists the live keys of the values table in token order, which is unrelated to key order. */
export async function* liveKeysFrom(session: MaintenanceSession, start: bigint): AsyncGenerator<TokenPage> {
  const partitioner = String((await session.run(READ_PARTITIONER, [], 'ONE')).rows[0]?.['partitioner']);
  if (!partitioner.endsWith('Murmur3Partitioner'))
    throw invalidArgument(
      `building the key index needs Murmur3Partitioner, but this cluster uses ${partitioner}. Nothing was changed. Use "fulcrum copy" to fill a new keyspace`,
    );
  for (let [from, span] = [start, TOKEN_RING_SIZE]; from <= LAST_TOKEN;) {
    const to = from + span > LAST_TOKEN ? LAST_TOKEN : from + span;
    let rows: CqlResult['rows'];
    try {
      rows = await session.all(READ_TOKENS, [from, to, ROWS_PER_PAGE]);
    } catch (error) {
      // Rows whose TTL has ended are tombstones, and a narrower range has fewer of them.
      const isTooWide = isReadFailure(error) || (error instanceof FulcrumError && error.code === 'TIMEOUT');
      if (!isTooWide || span <= TOKEN_RANGE_WIDTH_MIN) throw error;
      span /= 16n;
      continue;
    }
    const isFull = rows.length === ROWS_PER_PAGE;
    // Two keys can share a token, so a full page's last token is read again.
    from = isFull ? (rows.at(-1)!['position'] as bigint) : to + 1n;
    if (!isFull && span < TOKEN_RING_SIZE) span += span / 8n;
    const keys = (await liveKeysOfRows(session, rows)).filter((key) => !isReservedKey(key));
    yield { keys, next: from, done: Number(from - FIRST_TOKEN) / Number(TOKEN_RING_SIZE) };
  }
}
