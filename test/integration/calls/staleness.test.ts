/**
 * Real nodes report the staleness of a replica behind a slow link. The figures depend on timing, so only signs count.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { startChaosCluster } from '../../../chaos/index.js';
import type { LiveSample } from '../../../src/core/live/live-sample.js';
import { watchNode } from '../../../src/adapters/grpc/admin/node-watch.js';
import { connect } from '../../../src/index.js';
import { until } from '../../until.js';
import { untilAnswered } from './client-helpers.js';

const SLOW_MS = 150;
/**
 * Nodes measure staleness against a key's last 8 acknowledged writes, so the test paces its writes to make 8 of them
 * take longer than the injected network delay.
 */
const BETWEEN_WRITES_MS = 40;
const BETWEEN_READS_MS = 20;

test('stale reads at ONE behind a slow link are measured and predicted', async (t) => {
  await using cluster = await startChaosCluster({ policy: 'PA/EL', counterfactuals: 1 });
  const clientOf = async (index: number) => {
    const client = await connect({
      nodes: [cluster.nodes[index]!.address],
      discover: false,
      breaker: false,
      timeoutMs: 30_000,
    });
    t.teardown(() => client.close());
    return client;
  };
  const [writer, reader] = [await clientOf(0), await clientOf(2)];
  await untilAnswered(() => writer.put('key', 'first', { level: 'ALL' }));
  await cluster.latency('n1', 'n3', SLOW_MS);

  const samples: LiveSample[] = [];
  const address = cluster.nodes[2]!.address;
  const end = watchNode(address, { onSample: (sample) => samples.push(sample), onEnd: () => undefined });
  t.teardown(end);
  const load = { isOver: false };
  const lanes = [
    (async () => {
      for (let index = 0; !load.isOver; index += 1) {
        await writer.put('key', `value ${index}`, { level: 'ONE' });
        await sleep(BETWEEN_WRITES_MS);
      }
    })(),
    (async () => {
      while (!load.isOver) {
        await reader.get('key', { level: 'ONE' });
        await sleep(BETWEEN_READS_MS);
      }
    })(),
  ];
  const shows = (what: (sample: LiveSample) => boolean, description: string): Promise<unknown> =>
    t.notThrowsAsync(until(() => samples.some(what), description));

  try {
    await shows(({ levels }) => levels[0]!.reads.stale > 0, 'reads at ONE are stale');
    const behind = ({ counterfactual }: LiveSample): boolean => {
      const { stale, versionsBehind, msBehind } = counterfactual.levels[0]!.reads;
      return stale > 0 && versionsBehind.mean! >= 1 && msBehind.mean! > SLOW_MS / 2;
    };
    await shows(behind, 'the lag is reported in versions and in milliseconds');
    const others = ({ counterfactual }: LiveSample): boolean => {
      const shareOf = (node: string): number | undefined =>
        counterfactual.replicas.find((one) => one.node === node)?.reads.staleShare;
      return Number(shareOf('n3')) > Number(shareOf('n1'));
    };
    await shows(others, 'n1 is stale less often than n3');
    const expected = ({ staleness: [one] }: LiveSample): boolean =>
      Number(one!.predicted) > 0 && Number(one!.measured) > 0;
    await shows(expected, 'staleness is both predicted and measured');
  } finally {
    load.isOver = true;
    await Promise.all(lanes);
  }
});
