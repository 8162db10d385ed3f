/// <reference lib="esnext.temporal" />
import test from 'ava';
import { compareStores } from '../../src/bin/copying/comparison.js';
import type { Client } from '../../src/index.js';

/** A store that lists the keys `listed`, of which only `stored` have a value. */
function storeOf(listed: readonly string[], stored: readonly string[], value?: unknown): Client {
  return {
    async *listKeys() {
      yield await Promise.resolve(listed);
    },
    getMany: (keys: readonly string[]) =>
      Promise.resolve(keys.map((key) => ({ key, ok: true, result: { found: stored.includes(key), value } }))),
  } as unknown as Client;
}

test('a listed key without a value is not counted as compared', async (t) => {
  const [from, to] = [storeOf(['a', 'b', 'locked'], ['a', 'b']), storeOf(['a', 'stale'], ['a'])];
  t.deepEqual(await compareStores(from, to, () => undefined), {
    compared: 2,
    missing: ['b'],
    extra: [],
    different: [],
  });
});

test('Temporal objects are compared by their content', async (t) => {
  const storeWith = (day: string): Client => storeOf(['a'], ['a'], { day: Temporal.PlainDate.from(day) });
  const differences = async (day: string): Promise<readonly string[]> =>
    (await compareStores(storeWith('2027-01-09'), storeWith(day), () => undefined)).different;
  t.deepEqual([await differences('2027-01-09'), await differences('2027-01-10')], [[], ['a']]);
});
