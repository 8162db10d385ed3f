import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { untilAnswered } from '../calls/client-helpers.js';

const OP_IDS = 10_000;
const KILLS = 30;
const CALLERS = 32;
/** More than a window holds. */
const PLAIN_WRITES = 40;

const inParallel = (length: number, run: () => Promise<unknown>): Promise<unknown> =>
  Promise.all(Array.from({ length }, run));

test('none of 10,000 opIds on a busy key stays unknown through 30 kills, and each applies once', async (t) => {
  t.timeout(1_200_000);
  const cluster = await startCluster({ nodes: 3 });
  t.teardown(() => cluster.stop());
  const db = await cluster.connect();
  const sums = new Map<number, number>();
  const send = async (id: number, signal?: AbortSignal): Promise<void> => {
    sums.set(id, (await db.increment('sold', 1, { opId: `order-${id}`, signal })).value);
  };
  let next = 0;
  for (let kill = 1; kill <= KILLS; kill += 1) {
    const { coordinator } = (await untilAnswered(() => db.increment('sold', 0))).receipt;
    const end = Math.ceil((kill * OP_IDS) / KILLS);
    // In every second round, the callers of the interrupted writes give up and return only after the last kill.
    const giveUp = new AbortController();
    let killed: Promise<unknown> | undefined;
    const keepBusy = async (): Promise<void> => {
      while (next < end)
        await inParallel(PLAIN_WRITES, () => db.increment('sold', 0).catch(() => undefined)).then(() => sleep(20));
    };
    const call = async (): Promise<void> => {
      while (next < end) {
        const id = next++;
        if (id === end - 4 * CALLERS) killed = cluster.kill(coordinator).then(() => kill % 2 === 0 && giveUp.abort());
        await send(id, killed === undefined ? giveUp.signal : undefined).catch(() => undefined);
      }
    };
    await Promise.all([keepBusy(), inParallel(CALLERS, call)]);
    await killed;
    await cluster.restart(coordinator);
  }
  const ids = Array.from({ length: OP_IDS }, (_, id) => id);
  const interrupted = ids.filter((id) => !sums.has(id));
  t.log(`${interrupted.length} calls are repeated after the last kill`);
  t.true(interrupted.length > 0);
  for (const id of interrupted) await untilAnswered(() => send(id));
  t.deepEqual(
    [...sums.values()].sort((a, b) => a - b),
    ids.map((id) => id + 1),
  );
  t.is((await untilAnswered(() => db.get('sold'))).value, OP_IDS);
});
