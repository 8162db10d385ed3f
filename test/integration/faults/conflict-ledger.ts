import type { ExecutionContext } from 'ava';
import type { ChaosCluster } from '../../../chaos/index.js';
import { getText } from '../edge/http-text.js';
import type { Client, ReportedConflict } from '../../../src/index.js';
import { putAll, connectToNode, untilAnswered, untilMissing } from '../calls/client-helpers.js';
import { cliIn } from '../cli/run-cli.js';
import { until } from '../../until.js';

const KEYS = Array.from({ length: 30 }, (_, index) => `both/${index}`);
const WRITES_A_SIDE = 3;

interface Write {
  readonly key: string;
  readonly side: string;
  readonly version: string;
  readonly value: string;
  /** True if a later write to this key was acknowledged on the same side of the partition. */
  followed: boolean;
}

/** Writes each key several times in sequence and returns the acknowledged writes. */
async function writeAll(client: Client, side: string): Promise<Write[]> {
  const ofKey = async (key: string): Promise<Write[]> => {
    const writes: Write[] = [];
    for (let count = 0; count < WRITES_A_SIDE; count += 1) {
      const value = `${side} ${count}`;
      const { version } = await untilAnswered(() => client.put(key, value, { level: 'QUORUM' }));
      for (const before of writes) before.followed = true;
      writes.push({ key, side, version, value, followed: false });
    }
    return writes;
  };
  return (await Promise.all(KEYS.map(ofKey))).flat();
}

async function finalVersions(
  t: ExecutionContext,
  addresses: readonly string[],
): Promise<Map<string, string | undefined>> {
  const clients = await Promise.all(addresses.map((address) => connectToNode(t, address)));
  const versions = new Map<string, string | undefined>();
  const settle = async (key: string): Promise<void> =>
    until(async () => {
      const read = clients.map((client) => untilAnswered(() => client.get(key, { level: 'ONE' })));
      const seen = new Set((await Promise.all(read)).map(({ version }) => version));
      versions.set(key, [...seen][0]);
      return seen.size === 1;
    });
  for (const key of KEYS) await settle(key);
  return versions;
}

/** The cluster must be new, because the metrics count only the conflicts since a node's start. */
export async function assertLedgerIsComplete(t: ExecutionContext, cluster: ChaosCluster): Promise<void> {
  const [n1, n2] = cluster.addresses;
  const [minority, majority] = [await connectToNode(t, n1!), await connectToNode(t, n2!)];
  await putAll(
    minority,
    KEYS.map((key) => ({ key, value: 'before' })),
    'ALL',
  );
  await cluster.partition('n1 | n2 n3');
  await untilMissing(2, () => minority.put('warm', 'up', { level: 'QUORUM' }));
  await untilMissing(1, () => majority.put('warm', 'up', { level: 'QUORUM' }));
  const writes = (await Promise.all([writeAll(minority, 'minority'), writeAll(majority, 'majority')])).flat();
  await cluster.heal();
  const finals = await finalVersions(t, cluster.addresses);

  const { conflicts, missing } = await cluster.conflicts();
  t.deepEqual(missing, []);
  const ledger = new Map(conflicts.map((conflict) => [`${conflict.key} ${conflict.discarded.version}`, conflict]));
  const surviving = writes.filter(({ key, version }) => finals.get(key) === version);
  const superseded = writes.filter((write) => write.followed);
  const rest = writes.filter((write) => !surviving.includes(write) && !superseded.includes(write));
  const listed = rest.filter(({ key, version }) => ledger.has(`${key} ${version}`));
  t.is(surviving.length, KEYS.length);
  t.is(superseded.length, KEYS.length * 2 * (WRITES_A_SIDE - 1));
  t.is(writes.length, surviving.length + superseded.length + listed.length);
  for (const { key, version, value } of listed) checkEntry(t, ledger.get(`${key} ${version}`)!, value);

  const told = await cliIn('.')('conflicts', '--cluster', cluster.file, '--json');
  const document = JSON.parse(told.out) as { conflicts: { key: string; discarded: { version: string } }[] };
  t.deepEqual(
    document.conflicts.map(({ key, discarded }) => `${key} ${discarded.version}`).sort(),
    [...ledger.keys()].sort(),
  );
  const pages = await Promise.all(cluster.nodes.map(({ http }) => getText(http, '/metrics')));
  const counted = pages.map((page) => Number(/^fulcrum_conflicts_total (\d+)$/m.exec(page)?.[1]));
  t.true(counted.reduce((sum, count) => sum + count, 0) >= ledger.size, counted.join(' '));
}

function checkEntry(
  t: ExecutionContext,
  { discarded, winner, heldBy, seenAtMs }: ReportedConflict,
  value: string,
): void {
  t.is(discarded.value, value);
  t.not(winner.value, value);
  t.true(heldBy.length > 0);
  t.true(seenAtMs >= performance.timeOrigin && seenAtMs <= Date.now() + 1_000);
}
