/**
 * The Cassandra tables and all CQL statements that use them.
 *
 * A register is stored in one cell, `state`, so two writes with the same timestamp cannot be mixed. `revision` changes
 * on every write, which lets a conditional write compare without resending the value. Cassandra sorts only within a
 * partition, so scans use a separate key index whose partition count is in `fulcrum_settings`.
 */
import { invalidArgument } from '../../core/errors.js';
import type { Cql, CqlAnswer, Statement } from './cql.js';
import { isUnprepared } from './failures.js';

/** The schema version. This release refuses keyspaces with any other version. */
const FORMAT = '1';
export const BUCKETS_DEFAULT = 16;
export const BUCKETS_MAX = 1_024;

const reads = (text: string): Statement => ({ text, changes: false });
const changes = (text: string): Statement => ({ text, changes: true });

export const READ = reads(
  'SELECT state, revision, writetime(revision) AS written, toUnixTimestamp(now()) AS now FROM fulcrum_values WHERE key = ?',
);
/** A last-writer-wins write. It uses UPDATE because INSERT would leave a row marker after the cells expire. */
export const WRITE = changes(
  'UPDATE fulcrum_values USING TTL ? AND TIMESTAMP ? SET state = ?, revision = ? WHERE key = ?',
);
/** A lightweight transaction. The expected `revision` is null if the row does not exist. */
export const COMPARE_AND_SET = changes(
  'UPDATE fulcrum_values USING TTL ? SET state = ?, revision = ? WHERE key = ? IF revision = ?',
);
export const READ_REVISION = reads('SELECT revision, writetime(revision) AS written FROM fulcrum_values WHERE key = ?');

export const LIST_KEY = reads('INSERT INTO fulcrum_keys (bucket, key, listed) VALUES (?, ?, true) USING TIMESTAMP ?');
export const READ_CLOCK = reads('SELECT toUnixTimestamp(now()) AS now FROM system.local');
const SETTINGS = reads('SELECT name, value, toUnixTimestamp(now()) AS now FROM fulcrum_settings');

/**
 * Reads a row's TTL, so that key index cleanup can skip permanent values without fetching them. Only deleted and
 * expiring values have a TTL.
 */
export const READ_TTL = reads('SELECT ttl(revision) AS ttl FROM fulcrum_values WHERE key = ?');
export const LISTED = reads(
  'SELECT key, writetime(listed) AS written FROM fulcrum_keys WHERE bucket = ? AND key > ? LIMIT ?',
);
/** Deletes an index entry at its observed timestamp, so a key that was re-indexed in the meantime survives. */
export const UNLIST = reads('DELETE FROM fulcrum_keys USING TIMESTAMP ? WHERE bucket = ? AND key = ?');

/** Selects a key range from one index partition. An empty `to` means no upper bound. */
export function keysBetween(to: string, reverse: boolean): Statement {
  const below = to === '' ? '' : ' AND key < ?';
  const order = reverse ? ' ORDER BY key DESC' : '';
  return reads(`SELECT key FROM fulcrum_keys WHERE bucket = ? AND key >= ?${below}${order} LIMIT ?`);
}

interface SchemaOptions {
  readonly keyspace: string;
  /** Replication factor per datacenter. If undefined, the keyspace must already exist. */
  readonly replication: ReadonlyMap<string, number> | undefined;
  /** Number of partitions in the key index. */
  readonly buckets: number;
}

/** Returns the statements that create the schema. They are idempotent and never alter existing objects. */
export function schemaOf({ keyspace, replication, buckets }: SchemaOptions): string[] {
  const copies = [...(replication ?? [])].map(([datacenter, count]) => `'${datacenter}': ${count}`).join(', ');
  const made = `CREATE KEYSPACE IF NOT EXISTS ${keyspace} WITH replication = {'class': 'NetworkTopologyStrategy', ${copies}}`;
  return [
    ...(replication === undefined ? [] : [made]),
    `CREATE TABLE IF NOT EXISTS ${keyspace}.fulcrum_values (key text PRIMARY KEY, state blob, revision text)`,
    `CREATE TABLE IF NOT EXISTS ${keyspace}.fulcrum_keys (bucket int, key text, listed boolean, PRIMARY KEY (bucket, key))`,
    `CREATE TABLE IF NOT EXISTS ${keyspace}.fulcrum_settings (name text PRIMARY KEY, value text)`,
    `INSERT INTO ${keyspace}.fulcrum_settings (name, value) VALUES ('format', '${FORMAT}') IF NOT EXISTS`,
    `INSERT INTO ${keyspace}.fulcrum_settings (name, value) VALUES ('buckets', '${buckets}') IF NOT EXISTS`,
  ];
}

interface KeyspaceSettings {
  readonly buckets: number;
  /** The server's clock, in milliseconds since the Unix epoch. */
  readonly now: bigint;
}

/** Throws INVALID_ARGUMENT if the keyspace is not initialized or has an unsupported schema version. */
export async function readSettings(cql: Cql, keyspace: string, timeoutMs: number): Promise<KeyspaceSettings> {
  const ask = async (level: 'ONE' | 'QUORUM'): Promise<CqlAnswer['rows']> => {
    try {
      return (await cql.run(SETTINGS, [], level, timeoutMs)).rows;
    } catch (error) {
      throw isUnprepared(error) ? unprepared(keyspace, error) : error;
    }
  };
  // Fall back to QUORUM if the first replica has not received the settings yet.
  const first = await ask('ONE');
  const rows = first.length > 1 ? first : await ask('QUORUM');
  const settings = new Map(rows.map(({ name, value }) => [name as string, value as string]));
  const [format, buckets] = [settings.get('format'), Number(settings.get('buckets'))];
  if (format === undefined || !(buckets > 0)) throw unprepared(keyspace);
  if (format === FORMAT) return { buckets, now: rows[0]!['now'] as bigint };
  throw invalidArgument(
    `the tables of keyspace ${keyspace} have format ${format}, but this release reads format ${FORMAT}. Upgrade fulcrum-kv`,
  );
}

export function unprepared(keyspace: string, cause?: unknown): Error {
  const message = `keyspace ${keyspace} has no Fulcrum tables. Create them by running "fulcrum cassandra init" with the same URL`;
  return invalidArgument(message, cause);
}
