/** Maps a node's disk statistics to Prometheus metrics. */
import { isFull } from '../../core/storage/disk-space.js';
import type { DiskStats, SpaceStats } from '../../core/live/node-stats.js';
import type { MetricFamily } from '../../ports/metrics.js';
import { counter, counters, gauge, gauges, sample } from '../metric-families.js';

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
    ...(disk.space === undefined ? [] : spaceMetrics(disk.space)),
  ];
}

function spaceMetrics({ level, freeBytes, reserveBytes }: SpaceStats): MetricFamily[] {
  return [
    gauge('fulcrum_disk_free_bytes', 'Disk space that the node can still use, including its reserve.', freeBytes),
    gauge('fulcrum_disk_reserve_bytes', 'The disk counts as full once less than this is free.', reserveBytes),
    gauge('fulcrum_disk_low', '1 while the disk is nearly full or full.', Number(level !== 'ok')),
    gauge('fulcrum_disk_full', '1 while the node refuses writes that add data.', Number(isFull(level))),
  ];
}
