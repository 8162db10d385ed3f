import test from 'ava';
import { CreatedKeys } from '../../../src/node/replica/created-keys.js';
import { Prng } from '../../sim/plan/prng.js';

/** In UTF-8 order. */
const KEYS = ['a', 'b', 'c', 'd', '\uffff', '😀'];

test('the ring buffer reports the bounds of the keys created since any position that it remembers', (t) => {
  const [created, random] = [new CreatedKeys(5), new Prng(1, 'created')];
  const added: number[] = [];
  while (added.length < 60) {
    added.push(random.below(KEYS.length));
    created.add(KEYS[added.at(-1)!]!);
    for (let back = -1; back <= Math.min(7, added.length); back += 1) {
      const position = added.length - back;
      t.is(created.remembers(position), back >= 0 && back <= 5);
      if (!created.remembers(position)) continue;
      const [from, to] = [random.below(KEYS.length), random.below(KEYS.length + 3)];
      const found = added.slice(position).filter((index) => index >= from && index < to);
      const bounds = found.length === 0 ? null : { first: KEYS[Math.min(...found)], last: KEYS[Math.max(...found)] };
      t.deepEqual<unknown, unknown>(created.since(position, { from: KEYS[from]!, to: KEYS[to] ?? '' }), bounds);
    }
  }
});
