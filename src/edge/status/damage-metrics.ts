/** Maps a node's statistics about damaged records and its scrub to Prometheus metrics. */
import type { DamageStats, ScrubStats } from '../../core/live/damage-stats.js';
import type { MetricFamily } from '../../ports/metrics.js';
import { counter, gauge, gauges, sample } from '../metric-families.js';

export function damageMetrics({ found, repaired, reverted, left, fetchedBytes }: DamageStats): MetricFamily[] {
  return [
    counter('fulcrum_damaged_records_found_total', 'Damaged records that a request or a scrub found.', found),
    counter('fulcrum_damaged_records_repaired_total', 'Damaged records that an intact one replaced.', repaired),
    counter('fulcrum_damaged_records_reverted_total', 'Repairs that returned a key to an older value.', reverted),
    gauge('fulcrum_damaged_records', 'Records that are known to be damaged now.', left),
    counter('fulcrum_damage_fetched_bytes_total', 'Size of the copies fetched for repairs, in bytes.', fetchedBytes),
  ];
}

export function scrubMetrics({ isRunning, completedAtMs, ageMs, needsRecovery }: ScrubStats): MetricFamily[] {
  return [
    gauge('fulcrum_store_damaged', '1 until a node whose store was damaged votes again.', Number(needsRecovery)),
    gauge('fulcrum_scrub_running', '1 while a scrub runs.', Number(isRunning)),
    gauges(
      'fulcrum_scrub_completed_timestamp_seconds',
      'End of the last complete scrub, in Unix seconds. Absent until there is one.',
      completedAtMs === 0 ? [] : [sample(completedAtMs / 1_000)],
    ),
    gauge(
      'fulcrum_scrub_age_seconds',
      'Time since the last complete scrub or, without one, since the first was scheduled.',
      ageMs / 1_000,
    ),
  ];
}
