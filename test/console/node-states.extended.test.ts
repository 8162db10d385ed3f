/** Tests how the console displays recovering and joining nodes of a real cluster. */
import test from 'ava';
import { loseDisk } from '../../chaos/index.js';
import type { ConsoleView, NodeView } from '../../src/console/api.js';
import { untilAnswered } from '../integration/calls/client-helpers.js';
import { until } from '../until.js';
import { startChaosConsole, type ChaosConsole } from './chaos-console.js';

let running: ChaosConsole;

test.before(async () => {
  running = await startChaosConsole();
});

test.after.always(() => running.stop());

async function shown(node: string): Promise<NodeView | undefined> {
  const { nodes } = (await (await fetch(new URL('/api/state', running.url))).json()) as ConsoleView;
  return nodes.find(({ id }) => id === node);
}

const shows = (node: string, state: string) => until(async () => (await shown(node))?.state === state);

test.serial(
  'a node that lost its disk is shown in the "learning" state, with the reason, until it has recovered',
  async (t) => {
    const { cluster } = running;
    const db = await cluster.connect();
    await untilAnswered(() => db.put('key', 'value', { level: 'ALL' }));
    // Kill n2 so that n3 cannot finish recovering.
    const lost = loseDisk(cluster, 'n3');
    await Promise.all([cluster.kill('n2'), lost.inject()]);
    await lost.heal();
    await shows('n3', 'learning');
    t.regex((await shown('n3'))!.reason!, /may have lost data/);
    await cluster.heal();
    await shows('n3', 'up');
    t.is((await shown('n3'))!.reason, undefined);
  },
);

test.serial('a new node is shown as joining until it has its keys', async (t) => {
  const { cluster } = running;
  // Kill n2 so that the rebalance cannot proceed.
  await cluster.kill('n2');
  const adding = cluster.add();
  await shows('n4', 'joining');
  await cluster.restart('n2');
  await adding;
  await shows('n4', 'up');
  t.is((await shown('n4'))!.reason, undefined);
});
