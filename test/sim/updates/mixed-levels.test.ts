/** Real SDK clients that write at ONE under PC/EC, with 20 ms between the nodes (docs/protocol.md rule 33). */
import test from 'ava';
import type { Client } from '../../../src/client/client.js';
import type { FulcrumError } from '../../../src/index.js';
import { conflictsOn } from '../checkers/lineage.js';
import { SdkSimulation } from './sdk-simulation.js';

const NODES = ['n1', 'n2', 'n3'];
const ONE_WAY_MS = 10;
const ONE = { level: 'ONE' } as const;

function withDistantNodes(seed: number, body: (simulation: SdkSimulation, clients: Client[]) => Promise<void>) {
  const zoning = { zones: { n1: 'a', n2: 'b', n3: 'c' }, isInitial: true };
  return new SdkSimulation(seed, 'PC/EC', { zoning }).run(async (simulation) => {
    simulation.cluster.network.options.distanceMs = () => ONE_WAY_MS;
    await simulation.sleep(2_000);
    await body(simulation, await Promise.all(NODES.map((node) => simulation.connectThrough(node))));
  });
}

for (const seed of [1, 2, 3])
  test(`seed ${seed}: on a busy key, puts at ONE wait for no peer and every other call stays linearizable`, (t) =>
    withDistantNodes(seed, async (simulation, clients) => {
      const { clock, random } = simulation;
      const endMs = clock.monotonicMs() + 600;
      const repeat = async (call: () => Promise<unknown>): Promise<void> => {
        for (; clock.monotonicMs() < endMs; await simulation.sleep(random.between(0, 10))) await call();
      };
      const outcomes = new Set<string>();
      let slowestMs = 0;
      const putAtOne = async (client: Client): Promise<void> => {
        const startedMs = clock.monotonicMs();
        await client.put('hot', 1, ONE);
        slowestMs = Math.max(slowestMs, clock.monotonicMs() - startedMs);
      };
      const strongCall = (client: Client, at: number): Promise<unknown> =>
        random
          .pick([
            () => client.put('hot', 2),
            () => client.put('hot', 3, { opId: `${at} ${clock.monotonicMs()}` }),
            () => client.increment('hot'),
            () => client.get('hot'),
          ])()
          .then(
            ({ receipt }) => outcomes.add(receipt.guarantee),
            (error: unknown) => outcomes.add((error as FulcrumError).code),
          );
      await Promise.all(
        clients.flatMap((client, at) => [repeat(() => putAtOne(client)), repeat(() => strongCall(client, at))]),
      );
      t.deepEqual([...outcomes], ['linearizable']);
      t.true(slowestMs < ONE_WAY_MS, `${slowestMs} ms`);
    }));

test('a full backlog makes further writes at ONE wait for the peers, and none is lost', (t) =>
  withDistantNodes(1, async (simulation, [client]) => {
    const { network } = simulation.cluster;
    const value = Buffer.alloc(1_000_000);
    const guarantees: string[] = [];
    for (const way of ['n1>n2', 'n1>n3']) network.cut(way, true);
    const puts = (async () => {
      for (let index = 0; index < 20; index += 1)
        guarantees.push((await client!.put(`key/${index}`, value, ONE)).receipt.guarantee);
    })();
    await simulation.sleep(200);
    t.deepEqual(guarantees, Array(17).fill('eventual'));
    network.healAll();
    await puts;
    for (let index = 0; index < 20; index += 1) t.true((await client!.get(`key/${index}`)).found);
  }));

test('the conflict ledger lists a delayed write at ONE only if it was not applied', (t) =>
  withDistantNodes(1, async (simulation, [isolated, other]) => {
    const { cluster } = simulation;
    const keys = Array.from({ length: 12 }, (_, index) => `key/${index}`);
    const [overwritten, untouched] = [keys.slice(0, 6), keys.slice(6)];
    for (const key of keys) await other!.put(key, 0, { level: 'ALL' });
    for (const way of ['n1>n2', 'n1>n3', 'n2>n1', 'n3>n1']) cluster.network.cut(way, false);
    await Promise.all(keys.map((key) => isolated!.put(key, 100, ONE)));
    await simulation.sleep(3_000);
    for (const key of overwritten) await other!.increment(key);
    for (const key of untouched) await t.throwsAsync(other!.create(key, 5), { code: 'CONDITION_FAILED' });
    cluster.network.healAll();
    await simulation.sleep(15_000);
    for (const key of keys) t.is((await other!.get(key)).value, overwritten.includes(key) ? 1 : 100, key);
    const listed = cluster.nodes.flatMap(({ disk }) => conflictsOn(disk)).map(({ key }) => key);
    t.deepEqual(new Set(listed), new Set(overwritten));
  }));
