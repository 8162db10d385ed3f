import test from 'ava';
import { THIS_CHECKOUT } from '../../bench/compare/checkout.js';
import { baselineLines, measureBaseline } from '../../bench/measures/baseline.js';

const OPTIONS = { seconds: 0.1, rounds: 1, warmup: 0, keys: 20, seed: 1 };

test('two checkouts are compared, each with its own nodes and client', async (t) => {
  const compared = await measureBaseline(THIS_CHECKOUT, OPTIONS);
  t.deepEqual(compared.failures, []);
  t.is(compared.rows.length, 2 * 7);
  t.true(compared.rows.every(({ opsPerSecond }) => opsPerSecond > 0));
  t.true(compared.marks.every(({ ratio }) => ratio !== null));
  // Use fixed CPU times, because a round this short can report zero clock ticks.
  const withMicros = (micros: number): string => {
    const rows = compared.rows.map((row) => ({ ...row, clientMicros: micros, serverMicros: micros }));
    return baselineLines({ ...compared, rows }).join('\n');
  };
  t.regex(withMicros(10), /^\| put-quorum +\| +1 \|( +\d+\.\d\d \|){5}$/m);
  t.regex(withMicros(0), /^\| put-quorum +\| +1 \|( +\d+\.\d\d \|){3}( +- \|){2}$/m);
});

test('a folder without a built checkout is rejected with build instructions', async (t) => {
  await t.throwsAsync(measureBaseline('/no/such/folder', OPTIONS), { message: /run npm ci and npm run build there/ });
});
