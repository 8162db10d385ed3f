/** The work of a lock's hand-over, with simulated watches. */
import test from 'ava';
import { WatchedCluster } from '../watch/watched-cluster.js';

/** Queues the clients behind a holder, then lets each take one turn. */
async function takeTurns(count: number): Promise<{ order: number[]; readsPerTurn: number; msPerTurn: number }> {
  const world = new WatchedCluster(1);
  const first = await world.settle((await world.connect()).lock('job'));
  const order: number[] = [];
  const turns: Promise<void>[] = [];
  for (let index = 0; index < count; index += 1) {
    const client = await world.connect();
    turns.push(
      client.lock('job').then((lease) => {
        order.push(index);
        return lease.release();
      }),
    );
    await world.pass(200);
  }
  let reads = 0;
  world.losesReply = ({ kind }) => {
    if (kind === 'value') reads += 1;
    return false;
  };
  const startedMs = world.sim.scheduler.nowMs;
  await world.settle(Promise.all([first.release(), ...turns]));
  return { order, readsPerTurn: reads / count, msPerTurn: (world.sim.scheduler.nowMs - startedMs) / count };
}

test('a release does not make every waiter read the lock, and the lock does not stay idle', async (t) => {
  const [few, many] = [await takeTurns(4), await takeTurns(20)];
  t.deepEqual(many.order, [...many.order.keys()]);
  t.true(many.readsPerTurn < 2.5 * few.readsPerTurn);
  t.true(many.msPerTurn < 1.3 * few.msPerTurn);
});
