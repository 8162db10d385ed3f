/**
 * Implements `fulcrum cassandra init`: creates the keyspace and its tables if they are missing, and reports the
 * resulting settings.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { invalidArgument, retryableRefusal, type FulcrumError } from '../../core/errors.js';
import { systemRandom } from '../system/system-random.js';
import { parseCassandraUrl } from './connection-string.js';
import { openCql, type CqlSession, type CqlResult } from './cql.js';
import { BUCKETS_DEFAULT, singleSegmentDirectory, NO_INDEX, type Directory } from './index-directory.js';
import { keyspaceStatement, READ_CLOCK, valuePreservingStatement, tableStatements } from './schema.js';

/** Timeout for a schema change, and for all nodes to agree on it. */
const SCHEMA_TIMEOUT_MS = 30_000;
const SCHEMA_PAUSE_MS = 250;
const REPLICATION_DEFAULT = 3;

/** An option that is left out takes its default in a new keyspace, and accepts whatever an existing one has. */
export interface InitOptions {
  /** Replication factor per datacenter, or one number for the session's datacenter. */
  readonly copies?: ReadonlyMap<string, number> | number | undefined;
  readonly buckets?: number | undefined;
  /** False for a keyspace without a key index. */
  readonly index?: boolean | undefined;
  /** Create only the tables, in an existing keyspace. */
  readonly tablesOnly?: boolean | undefined;
  /** The lease of the index directory. Tests shorten it. */
  readonly leaseMs?: number | undefined;
}

interface KeyspaceLayout {
  readonly schema: number;
  readonly index: boolean;
  /** Partitions of the whole index in schema 1, and per segment in schema 2. 0 without an index. */
  readonly buckets: number;
}

type ReplicationFactors = Readonly<Record<string, number>>;

interface KeyspaceInitResult extends KeyspaceLayout {
  /** The statements that were executed. Empty if the keyspace was complete. */
  readonly statements: readonly string[];
  readonly copies: ReplicationFactors;
}

/** Creates any missing parts of the schema. Throws INVALID_ARGUMENT if the keyspace contradicts an option. */
export async function initKeyspace(url: string, options: InitOptions = {}): Promise<KeyspaceInitResult> {
  if (options.index === false && options.buckets !== undefined)
    throw invalidArgument('--no-index cannot be combined with --buckets. Nothing was changed');
  const connection = await parseCassandraUrl(url);
  const { keyspace } = connection;
  const cql = await openCql({ ...connection, isLocal: false }, false, false);
  try {
    const [copiesBefore, before] = [await readReplication(cql, keyspace), await readLayout(cql, keyspace)];
    if (copiesBefore === undefined && options.tablesOnly === true)
      throw invalidArgument(
        `keyspace ${keyspace} does not exist. Nothing was changed. Create it, or omit --tables-only`,
      );
    refuseConflicts(keyspace, options, copiesBefore, before);
    const { copies = REPLICATION_DEFAULT } = options;
    const replication = typeof copies === 'number' ? new Map([[cql.datacenter, copies]]) : copies;
    const statements = [
      ...(copiesBefore === undefined ? [keyspaceStatement(keyspace, replication)] : []),
      ...(before === undefined ? await tableSetupStatements(cql, keyspace, options) : []),
    ];
    await changeSchema(cql, statements);
    // Read the result back, because an interrupted or concurrent init may have stored other settings.
    const [copiesNow, layout] = [await readReplication(cql, keyspace), await readLayout(cql, keyspace)];
    if (copiesNow === undefined || layout === undefined)
      throw retryableRefusal('UNAVAILABLE', `keyspace ${keyspace} is not complete yet. Run the command again`);
    refuseConflicts(keyspace, options, copiesNow, layout);
    return { statements, copies: copiesNow, ...layout };
  } finally {
    await cql.close();
  }
}

/**
 * Returns the statements that create the tables and their initial rows. The `format` setting comes last, because it
 * marks the keyspace as complete.
 */
async function tableSetupStatements(cql: CqlSession, keyspace: string, options: InitOptions): Promise<string[]> {
  const { buckets = BUCKETS_DEFAULT } = options;
  const first = options.index === false ? NO_INDEX : { id: systemRandom.hex64(), from: '', buckets };
  const nowMs = Number((await cql.run(READ_CLOCK, [], 'ONE', SCHEMA_TIMEOUT_MS)).rows[0]!['now']);
  const directory = JSON.stringify(singleSegmentDirectory(first, nowMs, options.leaseMs));
  const rows = [
    `fulcrum_directory (name, revision, content) VALUES ('index', 1, '${directory}')`,
    // Schema 2 does not use this value, but clients take a keyspace without the row for incomplete.
    `fulcrum_settings (name, value) VALUES ('buckets', '${buckets}')`,
    "fulcrum_settings (name, value) VALUES ('format', '2')",
  ];
  return [...tableStatements(keyspace), ...rows.map((row) => `INSERT INTO ${keyspace}.${row} IF NOT EXISTS`)];
}

async function readReplication(cql: CqlSession, keyspace: string): Promise<ReplicationFactors | undefined> {
  const text = `SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = '${keyspace}'`;
  const [row] = (await cql.run(valuePreservingStatement(text), [], 'ONE', SCHEMA_TIMEOUT_MS)).rows;
  if (row === undefined) return undefined;
  const factors = Object.entries(row['replication'] as Record<string, string>).filter(([name]) => name !== 'class');
  return Object.fromEntries(factors.map(([name, count]) => [name, parseInt(count, 10)]));
}

/** Returns undefined if the keyspace is not completely initialized. */
async function readLayout(cql: CqlSession, keyspace: string): Promise<KeyspaceLayout | undefined> {
  const text = `SELECT table_name FROM system_schema.tables WHERE keyspace_name = '${keyspace}' AND table_name = 'fulcrum_settings'`;
  if ((await cql.run(valuePreservingStatement(text), [], 'ONE', SCHEMA_TIMEOUT_MS)).rows.length === 0) return undefined;
  const rows = await runWithRetries(cql, `SELECT name, value FROM ${keyspace}.fulcrum_settings`);
  const settings = new Map(rows.map(({ name, value }) => [name, Number(value)]));
  const [schema, buckets] = [settings.get('format'), settings.get('buckets')];
  if (schema === undefined || buckets === undefined) return undefined;
  if (schema === 1) return { schema, index: true, buckets };
  if (schema !== 2)
    throw invalidArgument(
      `keyspace ${keyspace} has schema ${schema}, which this release does not know. Upgrade fulcrum-kv`,
    );
  const [row] = await runWithRetries(cql, `SELECT content FROM ${keyspace}.fulcrum_directory WHERE name = 'index'`);
  if (row === undefined) throw invalidArgument(`${keyspace}.fulcrum_directory is empty. Repair or restore that table`);
  const directory = JSON.parse(row['content'] as string) as Directory;
  const index = directory.segments[0]!.id !== NO_INDEX.id;
  return { schema, index, buckets: index ? directory.buckets : 0 };
}

function refuseConflicts(
  keyspace: string,
  asked: InitOptions,
  copies?: ReplicationFactors,
  layout?: KeyspaceLayout,
): void {
  const refuse = (has: string, remedy: string): never => {
    throw invalidArgument(`keyspace ${keyspace} already has ${has}, and init does not change that. ${remedy}`);
  };
  if (copies !== undefined && asked.copies !== undefined && !isSameReplication(asked.copies, copies))
    refuse(
      `the replication ${describeReplication(copies)}`,
      'Omit --copies, or use ALTER KEYSPACE and nodetool repair',
    );
  if (layout === undefined) return;
  if (asked.index === false && layout.index) refuse('a key index', 'Omit --no-index, or use a new keyspace');
  if (asked.buckets === undefined || asked.buckets === layout.buckets) return;
  if (!layout.index) refuse('no key index', 'Omit --buckets, or run "fulcrum cassandra migrate --rebuild"');
  const resize = `"fulcrum cassandra sweep --buckets ${asked.buckets}"`;
  refuse(
    `${layout.buckets} buckets`,
    `Omit --buckets, or ${layout.schema === 1 ? 'run "fulcrum cassandra migrate" and then' : 'run'} ${resize}`,
  );
}

function isSameReplication(asked: ReadonlyMap<string, number> | number, copies: ReplicationFactors): boolean {
  const factors = Object.entries(copies);
  if (typeof asked === 'number') return factors.every(([, count]) => count === asked);
  return factors.length === asked.size && factors.every(([name, count]) => asked.get(name) === count);
}

export function describeReplication(copies: ReplicationFactors): string {
  return Object.entries(copies)
    .map(([name, count]) => `${name}=${count}`)
    .join(',');
}

/** Executes the statements in order, waiting for schema agreement after each. Throws UNAVAILABLE if that times out. */
export async function changeSchema(cql: CqlSession, statements: readonly string[]): Promise<void> {
  for (const text of statements) {
    await runWithRetries(cql, text);
    await awaitSchemaAgreement(cql);
  }
}

/**
 * Retries an idempotent schema statement. The coordinator may be busy, or may not yet know the table that the previous
 * statement created.
 */
async function runWithRetries(cql: CqlSession, text: string): Promise<CqlResult['rows']> {
  const untilMs = performance.now() + SCHEMA_TIMEOUT_MS;
  for (;;) {
    try {
      return (await cql.run(valuePreservingStatement(text), [], 'QUORUM', SCHEMA_TIMEOUT_MS)).rows;
    } catch (error) {
      const { code, retryable } = error as Partial<FulcrumError>;
      const isTransient = retryable === true || (code === 'INVALID_ARGUMENT' && !text.startsWith('CREATE'));
      if (!isTransient || performance.now() > untilMs) throw error;
      await sleep(SCHEMA_PAUSE_MS);
    }
  }
}

/** Waits for schema agreement, because a node with the old schema would reject the next request. */
async function awaitSchemaAgreement(cql: CqlSession): Promise<void> {
  const untilMs = performance.now() + SCHEMA_TIMEOUT_MS;
  while (!(await cql.agreesOnSchema())) {
    if (performance.now() > untilMs)
      throw retryableRefusal(
        'UNAVAILABLE',
        'the last schema change has not reached all Cassandra nodes yet. Run the command again',
      );
    await sleep(SCHEMA_PAUSE_MS);
  }
}
