/** Measures the size and the free space of a file system. */
import { execFile } from 'node:child_process';
import type { StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { promisify } from 'node:util';

export interface FileSystemSpace {
  readonly freeBytes: number;
  readonly capacityBytes: number;
}

/** `f_type` of FUSE and virtiofs (statfs(2)). */
const FUSE_TYPE = 0x65_73_55_46;
const PAGE_BYTES = 4_096;
const DF_TIMEOUT_MS = 5_000;
const DF_RETRY_MS = 60_000;

const blockBytesByFolder = new Map<string, Promise<number>>();

export async function measureSpace(folder: string): Promise<FileSystemSpace> {
  const stats = await statfs(folder);
  const blockBytes = await blockBytesOf(folder, stats);
  return { freeBytes: stats.bavail * blockBytes, capacityBytes: stats.blocks * blockBytes };
}

/**
 * Returns the unit of the block counts. On Linux that is `frsize`, which Node.js reports only from version 26.1. `bsize`
 * is the preferred size of a transfer, and is 256 times larger on virtiofs.
 */
function blockBytesOf(folder: string, stats: StatsFs & { readonly frsize?: number }): Promise<number> | number {
  const { frsize = 0, bsize, blocks, type } = stats;
  if (frsize > 0) return frsize;
  const mayDiffer = process.platform === 'linux' && blocks > 0 && (type === FUSE_TYPE || bsize > PAGE_BYTES);
  if (!mayDiffer) return bsize;
  if (!blockBytesByFolder.has(folder)) {
    const asked = capacityFromDf(folder).then(
      // Round, because the size of a file system that shares a pool can change between the two measurements.
      (capacityBytes) => 2 ** Math.round(Math.log2(capacityBytes / blocks)),
      () => {
        setTimeout(() => blockBytesByFolder.delete(folder), DF_RETRY_MS).unref();
        return bsize;
      },
    );
    blockBytesByFolder.set(folder, asked);
  }
  return blockBytesByFolder.get(folder)!;
}

/** POSIX defines the output of `df -Pk`: the name, then the total, used and free KiB, then the percentage used. */
async function capacityFromDf(folder: string): Promise<number> {
  const { stdout } = await promisify(execFile)('df', ['-Pk', '--', folder], { timeout: DF_TIMEOUT_MS });
  const kibibytes = Number(/ (\d+) +\d+ +-?\d+ +\d+% /.exec(stdout)?.[1]);
  if (kibibytes > 0) return kibibytes * 1_024;
  throw new Error(`df reported no size for ${folder}`);
}
