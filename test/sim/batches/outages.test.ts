/** The SDK sends batches to simulated nodes through long outages. Every reported outcome is compared with the data. */
import test from 'ava';
import type { Entry } from '../../../src/client/calls/batch.js';
import type { MutateResult } from '../../../src/client/results.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { SdkSimulation } from '../updates/sdk-simulation.js';
import type { PutRow } from '../../../src/client/calls/put-entry.js';

const OUTAGE_MS = 180_000;
const BATCH_SIZE = 1_000;
/**
 * Limit on batch entries with an unknown outcome: those in flight when the outage starts, plus those sent one at a time
 * afterwards.
 */
const UNKNOWN_MAX = 256 + 10;

const OUTAGES: Record<string, (cluster: SimCluster) => void> = {
  'a majority is down': ({ nodes }) => nodes.slice(1).forEach((node) => node.crash()),
  'every node is down': ({ nodes }) => nodes.forEach((node) => node.crash()),
  'a majority is frozen': ({ nodes }) => nodes.slice(1).forEach((node) => node.pause()),
  'every node is isolated': ({ nodes, network }) => {
    for (const from of nodes) for (const to of nodes) if (from !== to) network.cut(`${from.name}>${to.name}`, true);
  },
};

function heal({ nodes, network }: SimCluster): void {
  network.healAll();
  for (const node of nodes) {
    node.resume();
    node.start();
  }
}

for (const [outage, begin] of Object.entries(OUTAGES)) {
  test(`putMany reports every entry correctly while ${outage} for three minutes`, (t) =>
    new SdkSimulation().run(async (world) => {
      const { cluster } = world;
      let requests = 0;
      const client = await world.connect((_, direction) => {
        if (direction === 'request' && ++requests === BATCH_SIZE / 2) begin(cluster);
        return 1;
      });
      const reported: Entry<MutateResult>[] = [];
      const write = async (): Promise<Entry<MutateResult>[]> => {
        const startedMs = cluster.scheduler.nowMs;
        const rows: PutRow[] = [];
        for (let value = reported.length; rows.length < BATCH_SIZE; value += 1) rows.push({ key: `k${value}`, value });
        const batch = client.putMany(rows, { timeoutMs: 5_000, allSettled: true });
        rows.length = 0;
        const entries = await batch;
        t.true(cluster.scheduler.nowMs - startedMs < 5_100, 'the batch ends at its deadline');
        const unknown = entries.flatMap(({ error }) => (error?.definite === false ? [error.message] : []));
        t.true(unknown.length <= UNKNOWN_MAX, `${unknown.length} unknown outcomes`);
        t.is(
          unknown.find((message) => /nothing was|not sent/i.test(message)),
          undefined,
        );
        reported.push(...entries);
        return entries;
      };

      const interrupted = await write();
      t.true(interrupted.some(({ ok }) => ok) && interrupted.some(({ ok }) => !ok));
      await world.sleep(OUTAGE_MS / 2);
      t.false((await write()).some(({ ok }) => ok));
      await world.sleep(OUTAGE_MS / 2);
      const recovering = write();
      await world.sleep(500);
      heal(cluster);
      await recovering;
      await world.sleep(30_000);
      t.is(
        (await write()).find(({ ok }) => !ok),
        undefined,
      );

      const stored = await client.getMany(
        reported.map(({ key }) => key),
        { level: 'ALL', allSettled: true },
      );
      const misreported = reported.find((entry, index) => {
        const read = stored[index]!;
        if (!read.ok) return true;
        return read.result.found ? read.result.value !== index || entry.error?.definite === true : entry.ok;
      });
      t.is(misreported, undefined);
      await client.close();
    }));
}
