/** Declares tests that need real Cassandra nodes. They are reported as skipped if Cassandra cannot be started. */
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { startCassandra, type CassandraCluster } from '../../../chaos/cassandra/cassandra-cluster.js';
import { cassandraInstallation } from '../../../chaos/cassandra/installation.js';

/** Downloading Cassandra takes about 30 s. A much longer wait means that the Maven repository is unreachable. */
const TIMEOUT_MS = 120_000;

const notice = setInterval(() => process.stderr.write('Downloading Cassandra (66 MB) with Maven.\n'), 15_000);
const isThere = await Promise.race([
  cassandraInstallation().then(Boolean, () => false),
  sleep(TIMEOUT_MS, false, { ref: false }),
]);
clearInterval(notice);

export const withCassandra = isThere ? test.serial : test.serial.skip;

/** Starts one node whose own timeouts do not fail a request on a busy machine. */
export function startSingleNode(hasRoles = false): Promise<CassandraCluster> {
  return startCassandra(1, async (plan) => ({ ...plan, hasRoles, requestTimeoutMs: 30_000 }));
}
