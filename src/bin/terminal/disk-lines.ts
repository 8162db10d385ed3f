/** Formats the warnings of `fulcrum status` about nodes that run out of disk space. */
import { isFull } from '../../core/storage/disk-space.js';
import type { SpaceStats } from '../../core/live/node-stats.js';
import type { Style } from './output.js';

export function diskLines(nodes: readonly { id: string; disk?: SpaceStats | undefined }[], style: Style): string[] {
  return nodes.flatMap(({ id, disk }) => {
    if (disk === undefined || disk.level === 'ok') return [];
    const space = `${formatSize(disk.freeBytes)} of ${formatSize(disk.capacityBytes)} free`;
    const reserve = formatSize(disk.reserveBytes);
    return isFull(disk.level)
      ? style.bad(
          `${id}: the disk is full (${space}, reserve ${reserve}). The node refuses writes that add data. ` +
            'Delete data, free disk space or add nodes.',
        )
      : style.warning(`${id}: the disk is nearly full (${space}). Below ${reserve}, the node refuses new data.`);
  });
}

function formatSize(bytes: number): string {
  return bytes < 2 ** 30 ? `${Math.floor(bytes / 2 ** 20)} MiB` : `${(bytes / 2 ** 30).toFixed(1)} GiB`;
}
