import test from 'ava';
import { State } from '../../../src/core/register/state.js';
import { HistoryTable } from '../../../src/node/replica/history-table.js';

const NOW = 1_700_000_000_000_000;
const recordAt = (sub: number) => {
  const ballot = { time: NOW, node: 'n1', incarnation: '1'.repeat(16), sub };
  return { promised: ballot, accepted: ballot, state: State.absent(NOW - 1e6 + sub), maxOpTime: NOW };
};

test('at the memory limit, idle histories are dropped and a busy one is kept', (t) => {
  const bytesMax = 100_000;
  const table = new HistoryTable(bytesMax);
  const keys = Array.from({ length: 2_000 }, (_, n) => `key${n}`);
  for (const [n, key] of keys.entries()) {
    table.extend(key, recordAt(0), recordAt(1), [], NOW);
    table.extend('busy', recordAt(n), recordAt(n + 1), [], NOW);
  }
  t.true(keys.reduce((sum, key) => sum + (table.latest(key)?.allocatedBytes ?? 0), 0) <= bytesMax);
  t.is(table.at('busy', recordAt(keys.length).accepted)?.floor, recordAt(0).state.windowFloor);
});

test('a key whose window covers the lifetime has no history', (t) => {
  const table = new HistoryTable(100_000);
  table.extend('key', recordAt(0), recordAt(1), [], NOW + 10e6);
  t.is(table.latest('key'), undefined);
});
