import test from 'ava';
import { THIS_CHECKOUT } from '../../bench/compare/checkout.js';
import { baselineLines, measureBaseline } from '../../bench/measures/baseline.js';

const OPTIONS = { seconds: 0.1, rounds: 1, warmup: 0, keys: 20, seed: 1 };

test('two checkouts are measured beside each other, each with its own nodes and client', async (t) => {
  const compared = await measureBaseline(THIS_CHECKOUT, OPTIONS);
  t.deepEqual(compared.failures, []);
  t.is(compared.rows.length, 2 * 7);
  t.true(compared.rows.every(({ opsPerSecond }) => opsPerSecond > 0));
  t.true(compared.marks.every(({ ratio }) => ratio !== null));
  const withServers = (serverMicros: number): string =>
    baselineLines({ ...compared, rows: compared.rows.map((row) => ({ ...row, serverMicros })) }).join('\n');
  t.regex(withServers(10), /^\| put-quorum +\| +1 \|( +\d+\.\d\d \|){3}.* 1\.00 \|$/m);
  t.regex(withServers(0), /^\| put-quorum +\| +1 \|( +\d+\.\d\d \|){3}.* - \|$/m, 'no tick of processor time was seen');
});

test('a folder without a built checkout is refused with what to do', async (t) => {
  await t.throwsAsync(measureBaseline('/no/such/folder', OPTIONS), { message: /run npm ci and npm run build there/ });
});
