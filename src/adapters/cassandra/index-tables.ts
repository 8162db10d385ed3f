/** The CQL statements of the key index and its directory. None of them changes a key's value. */
import { explain, permanentRefusal, retryableRefusal } from '../../core/errors.js';
import type { KeyRange } from '../../core/scan/key-range.js';
import type { CqlSession, CqlLevel } from './cql.js';
import { isReadFailure } from './failures.js';
import { SCHEMA_1_SEGMENT_ID, type Directory, type Segment } from './index-directory.js';
import { valuePreservingStatement } from './schema.js';

export const READ_FORMAT = valuePreservingStatement("SELECT value FROM fulcrum_settings WHERE name = 'format'");
export const UPGRADE_TO_SCHEMA_2 = valuePreservingStatement(
  "UPDATE fulcrum_settings SET value = '2' WHERE name = 'format' IF EXISTS",
);

export const READ_DIRECTORY_REVISION = valuePreservingStatement(
  "SELECT revision FROM fulcrum_directory WHERE name = 'index'",
);
export const READ_DIRECTORY = valuePreservingStatement(
  "SELECT revision, content FROM fulcrum_directory WHERE name = 'index'",
);
export const CREATE_DIRECTORY = valuePreservingStatement(
  "INSERT INTO fulcrum_directory (name, revision, content) VALUES ('index', 1, ?) IF NOT EXISTS",
);
export const SWAP_DIRECTORY = valuePreservingStatement(
  "UPDATE fulcrum_directory SET revision = ?, content = ? WHERE name = 'index' IF revision = ?",
);

/**
 * Adds a key to the index. The fixed timestamp is lower than that of DROP_PARTITION, so an insert that arrives after
 * the drop stays deleted, regardless of clocks.
 */
export const ADD_ENTRY = valuePreservingStatement(
  'INSERT INTO fulcrum_index (segment, bucket, key) VALUES (?, ?, ?) USING TIMESTAMP 1',
);
export const DROP_PARTITION = valuePreservingStatement(
  'DELETE FROM fulcrum_index USING TIMESTAMP 2 WHERE segment = ? AND bucket = ?',
);
export const DROP_SCHEMA_1_INDEX = valuePreservingStatement('DROP TABLE IF EXISTS fulcrum_keys');

export interface StoredDirectory {
  readonly revision: number;
  readonly directory: Directory;
}

export async function readDirectory(
  cql: Pick<CqlSession, 'run'>,
  level: CqlLevel,
  timeoutMs: number,
): Promise<StoredDirectory> {
  const [row] = (await cql.run(READ_DIRECTORY, [], level, timeoutMs)).rows;
  if (row !== undefined)
    return { revision: row['revision'] as number, directory: JSON.parse(row['content'] as string) as Directory };
  // A replica may have missed the row's creation.
  if (level === 'ONE') return readDirectory(cql, 'QUORUM', timeoutMs);
  throw retryableRefusal(
    'UNAVAILABLE',
    explain(
      'the table fulcrum_directory is empty, so the key index cannot be found',
      'Nothing was done',
      'Repair or restore that table',
    ),
  );
}

/** Reads up to `limit` keys of a range from one partition of a segment. */
export async function readEntries(
  cql: Pick<CqlSession, 'run'>,
  { id, bucket }: Pick<Segment, 'id'> & { readonly bucket: number },
  { from, to, reverse, limit }: KeyRange & { readonly limit: number },
  level: CqlLevel,
  timeoutMs: number,
): Promise<string[]> {
  const isOld = id === SCHEMA_1_SEGMENT_ID;
  const partition = isOld ? 'fulcrum_keys WHERE' : 'fulcrum_index WHERE segment = ? AND';
  const rest = `${to === '' ? '' : ' AND key < ?'}${reverse ? ' ORDER BY key DESC' : ''}`;
  const statement = valuePreservingStatement(`SELECT key FROM ${partition} bucket = ? AND key >= ?${rest} LIMIT ?`);
  const values = [...(isOld ? [] : [id]), bucket, from, ...(to === '' ? [] : [to]), limit];
  try {
    return (await cql.run(statement, values, level, timeoutMs)).rows.map(({ key }) => key as string);
  } catch (error) {
    throw isOld ? explainTombstones(error) : error;
  }
}

/** Explains a failed read of the schema 1 index. Cassandra does not send the reason with protocol version 4. */
function explainTombstones(error: unknown): unknown {
  if (!isReadFailure(error)) return error;
  return permanentRefusal(
    'UNAVAILABLE',
    'Cassandra failed to read the key index, most likely because it has more tombstones than its tombstone_failure_threshold. ' +
      'No value is lost, but retrying does not help. Run "fulcrum cassandra migrate" to replace the index',
    error,
  );
}
