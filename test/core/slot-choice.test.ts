import test from 'ava';
import { transactionOf } from '../../src/core/register/transaction.js';
import { Ring } from '../../src/core/placement/ring.js';
import { SlotChooser } from '../../src/core/transaction/slot-choice.js';
import { slotKey } from '../../src/core/transaction/slot.js';

const nodesOf = (length: number) => Array.from({ length }, (_, index) => `n${index}`);
const KEYS = Array.from({ length: 300 }, (_, index) => `key/${index}`);
const writing = (key: string) =>
  transactionOf('commit', [
    { key: 'checked', expect: 'absent', write: null },
    { key, expect: null, write: { value: null, encoding: 'bytes', ttlMs: 0 } },
  ]);

test('a slot has the replicas of the written key, also after the membership has changed', (t) => {
  const ring = new Ring({ nodes: nodesOf(3), replicas: 3 });
  const choice = new SlotChooser(
    () => false,
    () => 0,
  );
  for (const size of [3, 5, 7]) {
    ring.setMembership({ nodes: nodesOf(size), replicas: 3 });
    const slots = KEYS.map((key) => choice.next(ring, writing(key), null));
    t.deepEqual(
      slots.map((slot) => ring.replicasOf(slotKey(slot)).toSorted()),
      KEYS.map((key) => ring.replicasOf(key).toSorted()),
    );
    t.true(new Set(slots).size > 200);
  }
});

test('with more replica sets than slots, a key with a majority still gets a slot with one', (t) => {
  const ring = new Ring({ nodes: nodesOf(40), replicas: 3 });
  const isUp = (node: string) => nodesOf(20).includes(node);
  const hasMajority = (key: string) => ring.replicasOf(key).filter(isUp).length >= 2;
  const choice = new SlotChooser(isUp, () => 0);
  for (const key of KEYS.filter(hasMajority)) t.true(hasMajority(slotKey(choice.next(ring, writing(key), null))), key);
});
