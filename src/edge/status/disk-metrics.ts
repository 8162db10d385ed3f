/** Maps a node's disk statistics to Prometheus metrics. */
import type { DiskStats } from '../../core/live/node-stats.js';
import type { MetricFamily } from '../../ports/metrics.js';
import { counter, counters, gauges, sample } from '../metric-families.js';

export function diskMetrics(disk: DiskStats): MetricFamily[] {
  return [
    gauges('fulcrum_disk_bytes', 'Size of the files of the store and of the write-ahead log, in bytes.', [
      sample(disk.storeBytes, { part: 'store' }),
      sample(disk.walBytes, { part: 'wal' }),
    ]),
    counters('fulcrum_compactions_total', 'Background compactions of a key range, by outcome.', [
      sample(disk.compactions, { outcome: 'ok' }),
      sample(disk.compactionFailures, { outcome: 'failed' }),
    ]),
    counter(
      'fulcrum_compaction_reclaimed_bytes_total',
      'Disk space freed by background compactions, in bytes.',
      disk.reclaimedBytes,
    ),
  ];
}
