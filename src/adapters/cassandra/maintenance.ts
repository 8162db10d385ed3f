/** Maintenance of an initialized keyspace: `sweep` keeps the key index small, and `migrate` builds a new one. */
import { setTimeout as sleep } from 'node:timers/promises';
import { invalidArgument } from '../../core/errors.js';
import { systemRandom } from '../system/system-random.js';
import { parseCassandraUrl } from './connection-string.js';
import { openCql, type CqlSession } from './cql.js';
import { isMissingSchema } from './failures.js';
import { buildIndex, type IndexBuildResult } from './index-build.js';
import { PARTITION_KEYS_MAX } from './index-directory.js';
import { sweepSegments, type SweepResult } from './index-sweep.js';
import { changeSchema } from './keyspace-init.js';
import { MaintenanceSession, type MaintenanceDeps } from './maintenance-session.js';
import { readSettings, tableStatements, missingSchemaError } from './schema.js';

const SETTINGS_TIMEOUT_MS = 10_000;

interface SweepOptions extends Partial<MaintenanceDeps> {
  /** A new number of partitions per segment. */
  readonly buckets?: number | undefined;
}

/** Removes keys without a value from the index, and splits and merges its segments. */
export function sweepKeyspace(url: string, { buckets, ...deps }: SweepOptions = {}): Promise<SweepResult> {
  return withMaintenanceSession(url, deps, async ({ session, keyspace, oldBuckets }) => {
    if (oldBuckets === undefined) return sweepSegments(session, buckets);
    throw invalidArgument(
      `keyspace ${keyspace} has schema 1, whose key index cannot be swept. Nothing was changed. Run "fulcrum cassandra migrate" first`,
    );
  });
}

interface MigrateOptions extends Partial<MaintenanceDeps> {
  readonly rebuild?: boolean | undefined;
  /** The lease of the index directory. Tests shorten it. */
  readonly leaseMs?: number | undefined;
}

/** Moves a keyspace to schema 2, or continues an interrupted migration. */
export function migrateKeyspace(url: string, options: MigrateOptions = {}): Promise<IndexBuildResult> {
  const { rebuild = false, leaseMs, ...deps } = options;
  return withMaintenanceSession(url, deps, async ({ cql, session, keyspace, oldBuckets }) => {
    if (oldBuckets !== undefined) await changeSchema(cql, tableStatements(keyspace));
    return buildIndex(session, { oldBuckets, rebuild, leaseMs });
  });
}

interface MaintenanceContext {
  readonly cql: CqlSession;
  readonly session: MaintenanceSession;
  readonly keyspace: string;
  /** The bucket count if the keyspace has schema 1. */
  readonly oldBuckets: number | undefined;
}

async function withMaintenanceSession<T>(
  url: string,
  deps: Partial<MaintenanceDeps>,
  work: (opened: MaintenanceContext) => Promise<T>,
): Promise<T> {
  const connection = await parseCassandraUrl(url);
  const { keyspace } = connection;
  // Changes to the directory must be serialized across all datacenters, even if the URL asks for local consistency.
  const cql = await openCql({ ...connection, isLocal: false }, false).catch((error: unknown) => {
    throw isMissingSchema(error) ? missingSchemaError(keyspace, error) : error;
  });
  try {
    const { buckets: oldBuckets } = await readSettings(cql, keyspace, SETTINGS_TIMEOUT_MS);
    const defaults = { random: systemRandom, sleep, onProgress: () => undefined, partitionKeysMax: PARTITION_KEYS_MAX };
    return await work({ cql, session: new MaintenanceSession(cql, { ...defaults, ...deps }), keyspace, oldBuckets });
  } finally {
    await cql.close();
  }
}
