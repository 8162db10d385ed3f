import test from 'ava';
import { LockContention } from '../../../src/core/limits/lock-contention.js';
import type { TransactionItem } from '../../../src/core/register/transaction.js';
import { Prng } from '../../sim/plan/prng.js';

test('a commit is contended exactly if an unfinished one also writes one of its keys without a check', (t) => {
  const [random, contention] = [new Prng(1, 'commits'), new LockContention()];
  const unfinished: TransactionItem[][] = [];
  const unchecked = (items: TransactionItem[]) =>
    items.filter(({ expect, write }) => expect === null && write !== null).map(({ key }) => key);
  const verdicts = new Set<boolean>();
  for (let step = 0; step < 2_000; step += 1) {
    while (unfinished.length > 0 && random.chance(0.6))
      contention.ended(unfinished.splice(random.below(unfinished.length), 1)[0]!);
    const keys = random.shuffle(['a', 'b', 'c', 'd', 'e']).slice(0, random.below(4));
    const items = keys.map((key): TransactionItem => ({
      key,
      expect: random.pick([null, null, 'absent']),
      write: random.chance(0.8) ? { value: null, encoding: 'bytes', ttlMs: 0 } : null,
    }));
    const isContended = unchecked(items).some((key) => unchecked(unfinished.flat()).includes(key));
    t.is(contention.started(items), isContended);
    verdicts.add(isContended);
    unfinished.push(items);
  }
  t.is(verdicts.size, 2);
});
