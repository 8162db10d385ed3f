/** Keyspace maintenance: `init` creates the tables, and `sweep` removes deleted and expired keys from the key index. */
import { setTimeout as sleep } from 'node:timers/promises';
import { CONNECT_TIMEOUT_MS, OPERATION_LIFETIME_MS } from '../../core/defaults.js';
import { retryableRefusal, type FulcrumError } from '../../core/errors.js';
import type { Micros } from '../../core/register/ballot.js';
import { openCql, type Cql } from './cql.js';
import { LISTED_FOR_MS } from './key-index.js';
import { parseCassandraUrl } from './connection-string.js';
import { rowOf } from './rows.js';
import { LISTED, READ, readSettings, READ_TTL, schemaOf, UNLIST } from './schema.js';

/** Timeout for a schema change, and for all nodes to agree on it. */
const SCHEMA_MS = 30_000;
const SCHEMA_PAUSE_MS = 250;
const READ_MS = 10_000;
const KEYS_TOGETHER = 256;
/**
 * Minimum age, in microseconds, at which a key index entry may be deleted. Clients cache younger entries and would not
 * insert them again.
 */
const SETTLED = (LISTED_FOR_MS + OPERATION_LIFETIME_MS) * 1_000;

interface InitOptions {
  /** Replication factor per datacenter, or one number for the session's datacenter. */
  readonly copies: ReadonlyMap<string, number> | number;
  readonly buckets: number;
  /** Create only the tables, in an existing keyspace. */
  readonly tablesOnly: boolean;
}

/** Creates any missing parts of the schema and returns the executed statements. */
export async function initKeyspace(url: string, options: InitOptions): Promise<string[]> {
  const place = await parseCassandraUrl(url);
  const cql = await openCql(place, false, false);
  try {
    const { copies, buckets, tablesOnly } = options;
    const everywhere = typeof copies === 'number' ? new Map([[cql.datacenter, copies]]) : copies;
    const replication = tablesOnly ? undefined : everywhere;
    const statements = schemaOf({ keyspace: place.keyspace, replication, buckets });
    await changeSchema(cql, statements);
    return statements;
  } finally {
    await cql.close();
  }
}

/** Executes the statements in order, waiting for schema agreement after each. Throws UNAVAILABLE if that times out. */
export async function changeSchema(cql: Cql, statements: readonly string[]): Promise<void> {
  for (const text of statements) {
    await runWithRetries(cql, text);
    await awaitSchemaAgreement(cql);
  }
}

/**
 * Retries an idempotent schema statement. The coordinator may be busy, or may not yet know the table that the previous
 * statement created.
 */
async function runWithRetries(cql: Cql, text: string): Promise<void> {
  const untilMs = performance.now() + SCHEMA_MS;
  for (;;) {
    try {
      await cql.run({ text, changes: false }, [], 'QUORUM', SCHEMA_MS);
      return;
    } catch (error) {
      const { code, retryable } = error as Partial<FulcrumError>;
      const mayPass = retryable === true || (code === 'INVALID_ARGUMENT' && text.startsWith('INSERT'));
      if (!mayPass || performance.now() > untilMs) throw error;
      await sleep(SCHEMA_PAUSE_MS);
    }
  }
}

/** Waits for schema agreement, because a node with the old schema would reject the next request. */
async function awaitSchemaAgreement(cql: Cql): Promise<void> {
  const untilMs = performance.now() + SCHEMA_MS;
  while (!(await cql.agreesOnSchema())) {
    if (performance.now() > untilMs)
      throw retryableRefusal(
        'UNAVAILABLE',
        'the last schema change has not reached all Cassandra nodes yet. Run the command again',
      );
    await sleep(SCHEMA_PAUSE_MS);
  }
}

interface Swept {
  readonly examined: number;
  readonly removed: number;
}

/** Removes keys without a value from the index. Reads at ALL, so a value held by only one replica stays indexed. */
export async function sweepKeyspace(url: string, tell: (examined: number) => void): Promise<Swept> {
  const place = await parseCassandraUrl(url);
  const cql = await openCql(place, false);
  const swept = { examined: 0, removed: 0 };
  try {
    const { buckets, now } = await readSettings(cql, place.keyspace, CONNECT_TIMEOUT_MS);
    for (let bucket = 0; bucket < buckets; bucket += 1) {
      for (let after = ''; ;) {
        const { rows } = await cql.run(LISTED, [bucket, after, KEYS_TOGETHER], 'ALL', READ_MS);
        const old = rows.filter(({ written }) => Number(written) < Number(now) * 1_000 - SETTLED);
        const dead = await Promise.all(old.map(({ key }) => hasNoValue(cql, key as string, Number(now) * 1_000)));
        const gone = old.filter((_, index) => dead[index]);
        await Promise.all(gone.map(({ key, written }) => cql.run(UNLIST, [written, bucket, key], 'ALL', READ_MS)));
        tell((swept.examined += rows.length));
        swept.removed += gone.length;
        if (rows.length < KEYS_TOGETHER) break;
        after = rows.at(-1)!['key'] as string;
      }
    }
    return swept;
  } finally {
    await cql.close();
  }
}

async function hasNoValue(cql: Cql, key: string, now: Micros): Promise<boolean> {
  const { rows: found } = await cql.run(READ_TTL, [key], 'ALL', READ_MS);
  if (found.length === 0) return true;
  if (found[0]!['ttl'] === null) return false;
  const { rows } = await cql.run(READ, [key], 'ALL', READ_MS);
  const { state } = rowOf(rows[0]);
  return state === null || !state.hasValue || state.isExpired(now);
}
