/** Measures the size and the free space of a file system. */
import { statfs } from 'node:fs/promises';

export interface FileSystemSpace {
  readonly freeBytes: number;
  readonly capacityBytes: number;
}

export async function measureSpace(folder: string): Promise<FileSystemSpace> {
  const { frsize, bsize, bavail, blocks } = await statfs(folder);
  // Blocks are counted in `frsize`. `bsize` is the preferred size of a transfer, and is 256 times larger on virtiofs.
  const blockBytes = frsize || bsize;
  return { freeBytes: bavail * blockBytes, capacityBytes: blocks * blockBytes };
}
