/** Session guarantees on a lagging replica. The simulation checks them under random faults. */
import test from 'ava';
import { FulcrumError } from '../../../src/index.js';
import { sharedChaosCluster } from '../shared-cluster.js';
import { connectToEachNode, untilAnswered } from './client-helpers.js';

const WRITE = { level: 'ONE', timeoutMs: 30_000 } as const;
const READ = { ...WRITE, allowStale: true } as const;

for (const policy of ['PC/EL', 'PA/EL'] as const) {
  test.serial(`${policy}: session tokens provide read-your-writes and monotonic reads at ONE`, async (t) => {
    const cluster = await sharedChaosCluster({ policy: 'PC/EL' });
    await cluster.changePolicy(policy);
    const [first, second, lagging] = await connectToEachNode(t, cluster);
    const key = `basket/${policy}`;
    await untilAnswered(() => first!.put(key, 'old', { ...WRITE, level: 'ALL' }));
    await cluster.partition('n1 n2 | n3');

    const writer = first!.session();
    await untilAnswered(() => writer.put(key, 'new', WRITE));
    t.is((await second!.session(writer.token).get(key, READ)).value, 'new');
    const reader = second!.session();
    t.is((await reader.get(key, READ)).value, 'new');

    t.is((await lagging!.get(key, READ)).value, 'old', 'without a session, the read is stale');
    const sessions = [writer, reader].map(({ token }) => lagging!.session(token));
    for (const session of sessions)
      await t.throwsAsync(session.get(key, { ...READ, timeoutMs: 300 }), { instanceOf: FulcrumError });
    const waiting = Promise.all(sessions.map(async (session) => (await session.get(key, READ)).value));
    await cluster.heal();
    t.deepEqual(await waiting, ['new', 'new']);
  });
}

test.serial('a session reads its write on a node that was down during the write', async (t) => {
  const cluster = await sharedChaosCluster({ policy: 'PC/EL' });
  const [first, , restarted] = await connectToEachNode(t, cluster);
  await untilAnswered(() => first!.put('profile', 'old', { ...WRITE, level: 'ALL' }));
  await cluster.kill('n3');
  const session = first!.session();
  await untilAnswered(() => session.put('profile', 'new', WRITE));
  await cluster.restart('n3');
  t.is((await untilAnswered(() => restarted!.session(session.token).get('profile', READ))).value, 'new');
});
