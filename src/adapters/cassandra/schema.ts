/**
 * The Cassandra tables, and the CQL statements for values and settings.
 *
 * A register is stored in one cell, `state`, so two writes with the same timestamp cannot be mixed. `revision` changes
 * on every write, which lets a conditional write compare without resending the value. Cassandra sorts only within a
 * partition, so scans use a separate key index, whose statements are in index-tables.ts.
 */
import { invalidArgument } from '../../core/errors.js';
import type { CqlSession, CqlResult, Statement } from './cql.js';
import { isMissingSchema } from './failures.js';

export const BUCKETS_MAX = 1_024;

export const valuePreservingStatement = (text: string): Statement => ({ text, changes: false });
const valueChangingStatement = (text: string): Statement => ({ text, changes: true });

export const READ_VALUE = valuePreservingStatement(
  'SELECT state, revision, writetime(revision) AS written, toUnixTimestamp(now()) AS now FROM fulcrum_values WHERE key = ?',
);
/** A last-writer-wins write. It uses UPDATE because INSERT would leave a row marker after the cells expire. */
export const WRITE_VALUE = valueChangingStatement(
  'UPDATE fulcrum_values USING TTL ? AND TIMESTAMP ? SET state = ?, revision = ? WHERE key = ?',
);
/** A lightweight transaction. The expected `revision` is null if the row does not exist. */
export const COMPARE_AND_SET = valueChangingStatement(
  'UPDATE fulcrum_values USING TTL ? SET state = ?, revision = ? WHERE key = ? IF revision = ?',
);
export const READ_REVISION = valuePreservingStatement(
  'SELECT revision, writetime(revision) AS written FROM fulcrum_values WHERE key = ?',
);

export const ADD_SCHEMA_1_ENTRY = valuePreservingStatement(
  'INSERT INTO fulcrum_keys (bucket, key, listed) VALUES (?, ?, true) USING TIMESTAMP ?',
);
export const READ_CLOCK = valuePreservingStatement('SELECT toUnixTimestamp(now()) AS now FROM system.local');
const READ_SETTINGS = valuePreservingStatement(
  'SELECT name, value, toUnixTimestamp(now()) AS now FROM fulcrum_settings',
);

/** Returns the statement that creates a keyspace with a replication factor per datacenter. */
export function keyspaceStatement(keyspace: string, replication: ReadonlyMap<string, number>): string {
  const copies = [...replication].map(([datacenter, count]) => `'${datacenter}': ${count}`).join(', ');
  return `CREATE KEYSPACE IF NOT EXISTS ${keyspace} WITH replication = {'class': 'NetworkTopologyStrategy', ${copies}}`;
}

/** Returns the statements that create the tables of schema 2. They are idempotent and never alter existing ones. */
export function tableStatements(keyspace: string): string[] {
  return [
    'fulcrum_values (key text PRIMARY KEY, state blob, revision text)',
    'fulcrum_settings (name text PRIMARY KEY, value text)',
    'fulcrum_index (segment text, bucket int, key text, PRIMARY KEY ((segment, bucket), key))',
    'fulcrum_directory (name text PRIMARY KEY, revision int, content text)',
  ].map((table) => `CREATE TABLE IF NOT EXISTS ${keyspace}.${table}`);
}

interface KeyspaceSettings {
  /** The bucket count of a schema 1 keyspace. Undefined for schema 2, whose layout is in the index directory. */
  readonly buckets: number | undefined;
  /** The server's clock, in milliseconds since the Unix epoch. */
  readonly now: bigint;
}

/** Throws INVALID_ARGUMENT if the keyspace is not initialized or has an unsupported schema version. */
export async function readSettings(cql: CqlSession, keyspace: string, timeoutMs: number): Promise<KeyspaceSettings> {
  const ask = async (level: 'ONE' | 'QUORUM'): Promise<CqlResult['rows']> => {
    try {
      return (await cql.run(READ_SETTINGS, [], level, timeoutMs)).rows;
    } catch (error) {
      throw isMissingSchema(error) ? missingSchemaError(keyspace, error) : error;
    }
  };
  // Fall back to QUORUM if the first replica has not received the settings yet.
  const first = await ask('ONE');
  const rows = first.length > 1 ? first : await ask('QUORUM');
  const settings = new Map(rows.map(({ name, value }) => [name as string, value as string]));
  const [format, buckets] = [settings.get('format'), Number(settings.get('buckets'))];
  if (format === undefined || !(buckets > 0)) throw missingSchemaError(keyspace);
  if (format === '1' || format === '2')
    return { buckets: format === '1' ? buckets : undefined, now: rows[0]!['now'] as bigint };
  throw invalidArgument(
    `the tables of keyspace ${keyspace} have format ${format}, but this release reads formats 1 and 2. Upgrade fulcrum-kv`,
  );
}

export function missingSchemaError(keyspace: string, cause?: unknown): Error {
  const message = `keyspace ${keyspace} has no Fulcrum tables. Create them by running "fulcrum cassandra init" with the same URL`;
  return invalidArgument(message, cause);
}
