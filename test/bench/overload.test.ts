import test from 'ava';
import { overloadLines } from '../../bench/overload/overload-table.js';
import { measureOverload } from '../../bench/overload/overload.js';

test('the overload benchmark spreads the clients over processes, and reports a row', async (t) => {
  const measured = await measureOverload({
    ...{ seconds: 0.3, warmup: 0, keys: 120, seed: 1, multiples: [2], clients: [3], processes: 2 },
    overloaded: { stores: ['Fulcrum'], workloads: ['page'] },
  });
  t.deepEqual(measured.failures, []);
  t.deepEqual(
    measured.rows.map(({ clients, processes }) => `${clients} ${processes}`),
    ['3 2'],
  );
  for (const row of measured.rows) t.false('WRONG_ANSWER' in row.errors);
  t.regex(overloadLines(measured).join('\n'), /^\| page +\| Fulcrum \| +[\d,]+ \| +2 \| +3 \| +2 \|( +[\d.]+ \|){3}/m);
});
