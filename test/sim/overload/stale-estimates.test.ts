/** Property 1 of docs/operations/load.md: a call that was slow does not get later work refused. */
import type { Client } from '../../../src/client/client.js';
import type { Request } from '../../../src/core/requests/request.js';
import { simulate } from './contract.js';
import { codesOf, Load } from './spike.js';

type Kind = (client: Client, key: string, options: { timeoutMs: number }) => Promise<unknown>;

const put: Kind = (client, key, options) => client.put(key, 1, options);
const KINDS: Readonly<Record<string, Kind>> = {
  put,
  get: (client, key, options) => client.get(key, options),
  update: (client, key, options) => client.update(key, () => 1, options),
  commit: (client, key, options) => client.atomic().put(key, 1).commit(options),
};
const SEED = Number(process.env['FULCRUM_SEED'] ?? 1);

function losesStalledKey(request: Request): number {
  return 'key' in request && request.key === 'stalled' ? Infinity : 1;
}

for (const [name, kind] of Object.entries(KINDS))
  for (const hasStalledCall of [false, true])
    simulate(
      `a burst succeeds after one slow ${name}${hasStalledCall ? ', while another call is stalled' : ''}`,
      async (t, simulation) => {
        const { random } = simulation;
        const client = await simulation.connect(losesStalledKey, { maxInFlight: 8 });
        const [end, patient] = [new AbortController(), { timeoutMs: 20_000 }];
        const stalled = { ...patient, signal: end.signal };
        if (hasStalledCall) (name === 'get' ? kind : put)(client, 'stalled', stalled).catch(() => undefined);
        await Promise.all([simulation.pauseNodes(random.between(700, 950)), kind(client, 'slow', patient)]);
        await simulation.sleep(random.between(0, 3_000));
        const load = new Load(simulation, [client], (_, index) => kind(client, `k/${index}`, { timeoutMs: 500 }));
        t.deepEqual(codesOf(await load.play(new Array<number>(40).fill(0))), ['ok']);
        end.abort();
      },
      SEED,
    );

simulate('a burst of failing conditions is not refused after one slow put', async (t, simulation) => {
  const client = await simulation.connect(undefined, { maxInFlight: 8 });
  const [, { version }] = await Promise.all([simulation.pauseNodes(900), client.put('slow', 1)]);
  const load = new Load(simulation, [client], (_, index) =>
    client.compareAndSet(`k/${index}`, 1, { expect: version, timeoutMs: 500 }),
  );
  t.deepEqual(codesOf(await load.play(new Array<number>(40).fill(0))), ['CONDITION_FAILED']);
});

simulate("a put may wait for the client's throttle as long after one slow put as before", async (t, simulation) => {
  const client = await simulation.connect(undefined, { throttle: { ratePerSecond: 0.25, burst: 1 } });
  await Promise.all([simulation.pauseNodes(900), client.put('slow', 1)]);
  await t.notThrowsAsync(client.put('next', 1, { timeoutMs: 3_600 }));
});
