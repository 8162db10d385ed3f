/** Maps the gateway's statistics to Prometheus metrics. */
import type { CacheStats } from '../../client/cache/cache-counters.js';
import type { MetricFamily } from '../../ports/metrics.js';
import type { CacheReport } from './cache/cache-analytics.js';
import { counter, counters, gauge, sample } from '../metric-families.js';

export function gatewayMetrics(
  report: CacheReport,
  held: CacheStats,
  answers: ReadonlyMap<number, number>,
): readonly MetricFamily[] {
  return [
    counters(
      'fulcrum_edge_lookups_total',
      'Single-key reads, by edge cache outcome.',
      Object.entries(report.lookups).map(([outcome, count]) => sample(count, { outcome })),
    ),
    counter('fulcrum_edge_body_bytes_total', 'Response body bytes of single-key reads.', report.bytes),
    counter('fulcrum_edge_saved_bytes_total', 'Bytes of values the cluster did not have to send.', report.bytesSaved),
    counters(
      'fulcrum_edge_validations_total',
      'Revalidations of cached values, by whether the value had changed.',
      [false, true].map((changed) => sample(validations(report, changed), { changed: String(changed) })),
    ),
    counter('fulcrum_edge_evicted_total', 'Values evicted because the edge cache was full.', held.evicted),
    gauge('fulcrum_edge_held_values', 'Values in the edge cache.', held.entries),
    gauge('fulcrum_edge_held_bytes', 'Bytes in the edge cache.', held.bytes),
    counters(
      'fulcrum_edge_answers_total',
      'Gateway responses, by HTTP status.',
      [...answers].map(([status, count]) => sample(count, { status: String(status) })),
    ),
  ];
}

function validations({ ages }: CacheReport, changed: boolean): number {
  return ages.reduce((sum, age) => sum + (changed ? age.changed : age.asked - age.changed), 0);
}
