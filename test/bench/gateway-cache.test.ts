import test from 'ava';
import { edgeLines, measureEdge, CACHE_OUTCOMES } from '../../bench/measures/gateway-cache.js';

test('gateway cache hits, revalidations and misses are measured without errors', async (t) => {
  const costs = await measureEdge({ keys: 50, seconds: 0.5, seed: 1 });
  t.true(costs.ceilingOpsPerSecond > 0);
  t.deepEqual(
    costs.rows.map(({ way, valueBytes }) => [way, valueBytes]),
    [100, 16_384].flatMap((bytes) => CACHE_OUTCOMES.map((way) => [way, bytes])),
  );
  for (const { measured } of costs.rows) {
    t.true(measured.operations > 0);
    t.deepEqual(measured.errors, {});
  }
  t.regex(edgeLines(costs).join('\n'), /\| given \| 100 \|.*\n\| validated \| 100 \|.*\n\| fetched \| 100 \|/);
});
