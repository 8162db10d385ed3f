import test from 'ava';
import { checkOutage, drawOutage, MISSED_WRITE_CHECKS } from './missed-writes.js';

const SEEDS = Number(process.env['OUTAGE_SEEDS'] ?? 8);

for (const [title, check] of Object.entries(MISSED_WRITE_CHECKS)) test(title, (t) => t.notThrows(check));

test('reads at ONE miss no write after a generated outage', (t) => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const outage = drawOutage(seed);
    t.notThrows(() => checkOutage(outage), JSON.stringify(outage));
  }
});
