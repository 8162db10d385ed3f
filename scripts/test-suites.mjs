/**
 * Assigns every test file to exactly one suite: quick (`npm test`) or extended (`npm run test:extended`).
 * Each list entry is a folder or a file. A file that no entry covers is in the quick suite.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './root.mjs';

/** Tests that are slow, or that need the npm registry or a program other than Node. */
const EXTENDED = [
  'test/adapters/backup/backup-files.test.ts',
  'test/adapters/backup/transaction-tracker.test.ts',
  'test/adapters/cassandra/key-index.test.ts',
  'test/adapters/cluster-file/certificate-folder.test.ts',
  'test/adapters/decoder-fuzz.test.ts',
  'test/adapters/disk/checkpoint-power-cut.test.ts',
  'test/adapters/disk/data-folder.test.ts',
  'test/adapters/disk/level-compactor.test.ts',
  'test/adapters/disk/level-store.test.ts',
  'test/adapters/disk/level-table-check.test.ts',
  'test/adapters/disk/value-files.test.ts',
  'test/adapters/grpc/fairness.test.ts',
  'test/adapters/grpc/public-api',
  'test/adapters/grpc/slow-dns.test.ts',
  'test/adapters/grpc/slow-links.test.ts',
  'test/adapters/grpc/unary/reflection.test.ts',
  'test/adapters/grpc/watch-client.test.ts',
  'test/adapters/wire/server-value-codec.test.ts',
  'test/adapters/wire/transaction-codec.test.ts',
  'test/adapters/wire/zones.test.ts',
  'test/architecture.test.ts',
  'test/bench',
  'test/bin/file-readers.test.ts',
  'test/bin/importing/formats.test.ts',
  'test/bin/importing/producers.test.ts',
  'test/bin/importing/properties.test.ts',
  'test/chaos/cassandra',
  'test/chaos/checkers/linearizability.property.test.ts',
  'test/chaos/checkers/linearizability.test.ts',
  'test/chaos/checkers/serializability.property.test.ts',
  'test/chaos/cleanup.test.ts',
  'test/chaos/faults/after-membership-changes.test.ts',
  'test/chaos/faults/faults.test.ts',
  'test/chaos/faults/named-clients.test.ts',
  'test/chaos/faults/zones.test.ts',
  'test/chaos/node-faults.test.ts',
  'test/chaos/proxy-server/conformance.test.ts',
  'test/chaos/record-coverage.test.ts',
  'test/chaos/record-history.test.ts',
  'test/chaos/scan-omissions.test.ts',
  'test/client/calls/backlog.test.ts',
  'test/client/calls/memory.test.ts',
  'test/client/scan/scan.test.ts',
  'test/client/session/session.property.test.ts',
  'test/client/watch/watcher.test.ts',
  'test/cluster/processes.test.ts',
  'test/cluster/start-cluster.test.ts',
  'test/compatibility',
  'test/conformance/store.test.ts',
  'test/console/agreement.test.ts',
  'test/console/event-streams.test.ts',
  'test/console/node-states.test.ts',
  'test/console/page.test.ts',
  'test/console/standalone-page.test.ts',
  'test/core/placement/placement.test.ts',
  'test/core/repair/conflicts.test.ts',
  'test/core/repair/merkle-comparison.test.ts',
  'test/docs/commands.test.ts',
  'test/docs/programs.test.ts',
  'test/edge/redis/scripts.test.ts',
  'test/integration',
  'test/node/log/derived-state.test.ts',
  'test/node/log/wal-store.test.ts',
  'test/node/members/membership-handler.test.ts',
  'test/node/members/range-stream.test.ts',
  'test/node/repair/backup-reads.test.ts',
  'test/node/repair/idle-work.test.ts',
  'test/node/requests/scan.test.ts',
  'test/node/scan/pages.test.ts',
  'test/node/scan/read-paths.test.ts',
  'test/node/users/authorized-kv.test.ts',
  'test/scenarios',
  'test/sim',
];

/** Exceptions to EXTENDED: real-process tests of the main features. */
const QUICK = [
  'test/integration/calls/transactions.test.ts',
  'test/integration/calls/updates.test.ts',
  'test/integration/calls/values.test.ts',
  'test/integration/cli/backup-round-trip.test.ts',
  'test/integration/cli/scan-cli.test.ts',
  'test/integration/edge/gateway.test.ts',
  'test/integration/faults/catch-up.test.ts',
  'test/integration/faults/partition.test.ts',
  'test/integration/members/join.test.ts',
  'test/integration/security/users.test.ts',
  'test/integration/watch/watch.test.ts',
  'test/integration/zones/client.test.ts',
];

/** Tests that saturate two cores. They run last and one at a time, so that they do not cause timeouts. */
const HEAVY = [
  'test/chaos/cassandra/key-index.test.ts',
  'test/chaos/cassandra/run.test.ts',
  'test/integration/engines/cassandra-datacenters.test.ts',
  'test/integration/engines/cassandra-server.test.ts',
  'test/integration/engines/cassandra.test.ts',
  'test/integration/install',
  'test/integration/watch/connections.test.ts',
  'test/integration/zones/zone-loss.test.ts',
];

/** Tests in virtual time, which cannot time out. They use the CPU time that the heavy tests leave idle. */
const BACKGROUND = ['test/sim'];

/** Returns the path of every test file, relative to the repository root. */
export function testFiles() {
  return readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => `test/${path.replaceAll('\\', '/')}`)
    .sort();
}

/** Splits the test files into the two suites. Throws if a list entry matches none of them.
 * @param {readonly string[]} files
 */
export function splitIntoSuites(files) {
  const entries = [...EXTENDED, ...QUICK, ...HEAVY, ...BACKGROUND];
  const stale = entries.filter((entry) => !files.some((file) => covers([entry], file)));
  if (stale.length > 0)
    throw new Error(`No test file matches ${stale.join(', ')}. Update the lists in scripts/test-suites.mjs.`);
  const extended = files.filter((file) => covers(EXTENDED, file) && !covers(QUICK, file));
  return { quick: files.filter((file) => !extended.includes(file)), extended };
}

/** Splits files by when they run: first the ordinary ones, then the heavy ones with the background ones beside them.
 * @param {readonly string[]} files
 */
export function splitIntoRuns(files) {
  const heavy = files.filter((file) => covers(HEAVY, file));
  const rest = files.filter((file) => !heavy.includes(file));
  const background = heavy.length === 0 ? [] : rest.filter((file) => covers(BACKGROUND, file));
  return { ordinary: rest.filter((file) => !background.includes(file)), heavy, background };
}

/** Whether `file` is one of the entries or is inside one of them.
 * @param {readonly string[]} entries
 * @param {string} file
 */
export const covers = (entries, file) => entries.some((entry) => file === entry || file.startsWith(`${entry}/`));
