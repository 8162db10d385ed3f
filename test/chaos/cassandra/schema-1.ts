/** Creates keyspaces with schema 1, which the SDK opens and `migrate` converts, but `init` does not create. */
import { parseCassandraUrl } from '../../../src/adapters/cassandra/connection-string.js';
import { openCql } from '../../../src/adapters/cassandra/cql.js';
import { changeSchema } from '../../../src/adapters/cassandra/keyspace-init.js';

/** Replaces the key index of a schema 2 keyspace with an empty one of schema 1. The values stay. */
export async function convertToSchema1(url: string, buckets: number): Promise<void> {
  const cql = await openCql(await parseCassandraUrl(url), false);
  try {
    await changeSchema(cql, [
      'DROP TABLE fulcrum_index',
      'DROP TABLE fulcrum_directory',
      'CREATE TABLE fulcrum_keys (bucket int, key text, listed boolean, PRIMARY KEY (bucket, key))',
      `UPDATE fulcrum_settings SET value = '${buckets}' WHERE name = 'buckets' IF EXISTS`,
      "UPDATE fulcrum_settings SET value = '1' WHERE name = 'format' IF EXISTS",
    ]);
  } finally {
    await cql.close();
  }
}
