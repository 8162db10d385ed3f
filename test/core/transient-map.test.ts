import test from 'ava';
import { TransientMap } from '../../src/core/util/transient-map.js';

test('a transient map keeps its entries and their order while many others are added and deleted', (t) => {
  const map = new TransientMap<string, number>();
  const model = new Map<string, number>();
  for (let i = 0; i < 10_000; i += 1) {
    for (const one of [map, model]) {
      one.set(`k${i}`, i);
      if (i % 1_000 !== 7) one.delete(`k${i - 3}`);
    }
  }
  t.deepEqual(map.keys(), [...model.keys()]);
  t.deepEqual([map.size, map.get('k4'), map.has('k4'), map.has('k5')], [model.size, 4, true, false]);
});
