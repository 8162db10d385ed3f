import test from 'ava';
import { measureScans } from '../../bench/measures/scans.js';
import { scansLines } from '../../bench/report/scan-tables.js';

test('pages, full scans and the first item behind deleted keys are measured and tabulated', async (t) => {
  const result = await measureScans({ keys: 600, deleted: 100, seconds: 0.1, warmup: 0, seed: 1 });
  t.deepEqual(
    result.sizes.map(({ scan }) => scan.keys),
    [60, 600],
  );
  const text = scansLines(result).join('\n');
  t.regex(text, /^\| +600 \|( +[\d.,]+ \|){4}( +[\d,]+ to [\d,]+ \|){2}$/m);
  t.regex(text, /takes [\d.]+ times as long with 600 keys as with 60\./);
  for (const scans of ['first scan', 'repeated scans'])
    t.regex(text, new RegExp(`^\\| Behind 100 deleted keys, ${scans} +\\|( +[\\d.]+ \\|){2}$`, 'm'));
});
