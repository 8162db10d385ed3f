/** Fills a new keyspace in batches with the rows and index entries that the SDK would have written an hour ago. */
import { parseCassandraUrl } from '../../src/adapters/cassandra/connection-string.js';
import { openCql } from '../../src/adapters/cassandra/cql.js';
import { bucketOf } from '../../src/adapters/cassandra/index-directory.js';
import { ADD_ENTRY, readDirectory } from '../../src/adapters/cassandra/index-tables.js';
import { groupsOf } from '../../src/adapters/cassandra/maintenance-session.js';
import { revisionOf, secondsToKeep, encodeStateCell } from '../../src/adapters/cassandra/rows.js';
import { readSettings, WRITE_VALUE, valuePreservingStatement } from '../../src/adapters/cassandra/schema.js';
import { lwwState } from '../../src/core/register/mutation.js';
import { makeOperation, type Mutation } from '../../src/core/register/operation.js';

/** A `gone` key has an index entry but no row, as an hour after its deletion. A `purged` key's row is a tombstone. */
export type KeyState = 'live' | 'deleted' | 'expired' | 'gone' | 'purged';

const TIMEOUT_MS = 30_000;
const KEYS_PER_BATCH = 1_000;
const VALUES_PER_BATCH = 40;
const ENTRIES_PER_BATCH = 50;

export function numberedKey(at: number): string {
  return `session/${String(at).padStart(8, '0')}`;
}

export async function loadKeys(
  url: string,
  count: number,
  keyStateOf: (at: number) => KeyState,
  onProgress: (done: number) => void = () => undefined,
): Promise<void> {
  const connection = await parseCassandraUrl(url);
  const cql = await openCql(connection, false);
  const send = (text: string, rows: readonly unknown[][], size: number): Promise<unknown>[] =>
    groupsOf(rows, size).map((group) =>
      cql.run(
        valuePreservingStatement(`BEGIN UNLOGGED BATCH ${`${text}; `.repeat(group.length)}APPLY BATCH`),
        group.flat(),
        'ALL',
        TIMEOUT_MS,
      ),
    );
  const setDurable = (isOn: boolean): Promise<unknown> =>
    cql.run(
      valuePreservingStatement(`ALTER KEYSPACE ${connection.keyspace} WITH durable_writes = ${isOn}`),
      [],
      'ALL',
      TIMEOUT_MS,
    );
  try {
    // Turn off durable writes during the load, so that each row does not wait for a sync of the commit log.
    await setDurable(false);
    const { now } = await readSettings(cql, connection.keyspace, TIMEOUT_MS);
    const { id, buckets } = (await readDirectory(cql, 'ALL', TIMEOUT_MS)).directory.segments[0]!;
    const time = (Number(now) - 3_600_000) * 1_000;
    const cells = cellsAt(time);
    for (let start = 0; start < count; start += KEYS_PER_BATCH) {
      const values: unknown[][] = [];
      const entries = Array.from({ length: buckets }, (): unknown[][] => []);
      for (let at = start; at < Math.min(count, start + KEYS_PER_BATCH); at += 1) {
        const [key, fate] = [numberedKey(at), keyStateOf(at)];
        const bucket = bucketOf(key, buckets);
        if (fate !== 'gone') values.push([...cells[fate], key]);
        entries[bucket]!.push([id, bucket, key]);
      }
      await Promise.all([
        ...send(WRITE_VALUE.text, values, VALUES_PER_BATCH),
        ...entries.flatMap((rows) => send(ADD_ENTRY.text, rows, ENTRIES_PER_BATCH)),
      ]);
      onProgress(Math.min(count, start + KEYS_PER_BATCH));
    }
    await setDurable(true);
  } finally {
    await cql.close();
  }
}

/** Returns the parameters of WRITE, without the key. */
function cellsAt(time: number): Record<Exclude<KeyState, 'gone'>, unknown[]> {
  const cellsOf = (mutation: Mutation): unknown[] => {
    const operation = makeOperation({ time, node: 'client', incarnation: '0000000000000001', sub: 0 }, 'lww', mutation);
    const state = lwwState(operation);
    return [secondsToKeep(state, time), BigInt(time), encodeStateCell(state), revisionOf(operation)];
  };
  const put = { kind: 'put', value: new TextEncoder().encode('a session'), encoding: 'bytes', expect: null } as const;
  return {
    live: cellsOf({ ...put, ttlMs: 0 }),
    expired: cellsOf({ ...put, ttlMs: 1_000 }),
    deleted: cellsOf({ kind: 'delete', expect: null }),
    purged: [0, BigInt(time), null, null],
  };
}
