import test from 'ava';
import type { Client } from '../../../src/client/client.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { upTo } from '../updates/contention-setup.js';
import { increment, SdkSimulation } from '../updates/sdk-simulation.js';

const SEEDS = Number(process.env['UPDATE_SEEDS'] ?? 2);

function ignoreRefusal(error: unknown): undefined {
  if (!(error instanceof FulcrumError)) throw error;
}

/** Writes the counter without changing it, through increments and transactions, until `work` has finished. */
async function keepBusy<T>(simulation: SdkSimulation, db: Client, work: Promise<T>): Promise<T> {
  const state = { isOver: false };
  const loop = async (pauseMs: number, write: () => Promise<unknown>): Promise<void> => {
    while (!state.isOver)
      await write()
        .catch(ignoreRefusal)
        .then(() => simulation.sleep(pauseMs));
  };
  const [result] = await Promise.all([
    work.finally(() => (state.isOver = true)),
    loop(100, () => Promise.all(upTo(36).map(() => db.increment('n', 0)))),
    loop(500, () => db.transaction(async (tx) => tx.put('n', (await tx.get<number>('n')).value ?? 0))),
  ]);
  return result;
}

for (const seed of upTo(SEEDS)) {
  const nodes = upTo(seed % 2 === 0 ? 5 : 3).map((number) => `n${number}`);
  const create = (): SdkSimulation =>
    new SdkSimulation(seed, 'PC/EC', { nodes, codecs: true, makesClaims: seed % 4 > 1 });

  test.serial(`seed ${seed}: after random faults, every opId on a busy key gets its answer and applies once`, (t) =>
    create().run(async (simulation) => {
      const { cluster, random } = simulation;
      const db = await simulation.connect();
      const { coordinator } = (await db.increment('n', 0)).receipt;
      Object.assign(cluster.network.options, { delayMs: 1, drop: 0.005, duplicate: 0.02 });
      const send = (id: number, timeoutMs?: number): Promise<{ version?: string }> => {
        const options = { opId: `op${id}`, timeoutMs };
        return id % 5 === 0 ? db.update('n', increment, options) : db.increment('n', 1, options);
      };
      const first: Promise<{ version?: string } | undefined>[] = [];
      const injectFaults = async (): Promise<void> => {
        for (let round = 0; round < 4; round += 1) {
          for (let i = 0; i < 20; i += 1) {
            first.push(send(first.length, random.pick([10, 100, 2_000])).catch(ignoreRefusal));
            await simulation.sleep(random.around(1));
          }
          const node = cluster.node(random.chance(0.7) ? coordinator : random.pick(nodes));
          if (random.chance(0.7)) node.crash();
          else node.pause();
          await simulation.sleep(random.around(500));
          if (node.running) node.resume();
          else node.start();
          await simulation.sleep(random.around(500));
        }
      };
      await keepBusy(simulation, db, injectFaults());
      const results = await Promise.all(first);
      cluster.network.options.drop = 0;
      await simulation.sleep(6_000);
      t.true(results.includes(undefined));
      for (const [id, result] of results.entries()) {
        const { version } = await send(id);
        if (result !== undefined) t.is(version, result.version);
      }
      t.is((await db.get('n')).value, results.length);
    }),
  );

  test.serial(`seed ${seed}: a healthy cluster answers a burst of duplicated opIds on a busy key`, (t) =>
    create().run(async (simulation) => {
      simulation.cluster.network.options.distanceMs = () => 10;
      const clients = await Promise.all(nodes.slice(0, 3).map((node) => simulation.connectThrough(node)));
      const sumsOf = (db: Client): Promise<number[]> =>
        Promise.all(upTo(100).map(async (id) => (await db.increment('n', 1, { opId: `op${id}` })).value));
      const [sums, ...duplicates] = await keepBusy(simulation, clients[0]!, Promise.all(clients.map(sumsOf)));
      t.deepEqual(duplicates, [sums, sums]);
      t.deepEqual(
        sums!.toSorted((a, b) => a - b),
        upTo(100),
      );
    }),
  );
}
