/** Small real file systems for tests. Each is a tmpfs in a private mount namespace, so it needs no privileges. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFile, mkdir, mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { startCluster, type LocalCluster, type StartClusterOptions } from '../../../cluster/index.js';
import { measureSpace } from '../../../src/adapters/disk/file-system-space.js';

export const MEBIBYTE = 2 ** 20;

/** The options with which `unshare` may mount here: through a user namespace, or as root. */
const UNSHARE = ['-Urm', '-m'].find(
  (options) => spawnSync('unshare', [options, 'mount', '-t', 'tmpfs', 'tmpfs', tmpdir()]).status === 0,
);

export const CAN_MOUNT = UNSHARE !== undefined;

export class SmallDisk {
  /** @param root - the file system's root, as seen from outside its namespace */
  constructor(readonly root: string) {}

  async freeBytes(): Promise<number> {
    return (await measureSpace(this.root)).freeBytes;
  }

  /** Takes all free space but `leftBytes`, as another program would. */
  async fill(leftBytes = 0): Promise<void> {
    const bytes = Math.max(0, (await this.freeBytes()) - leftBytes) + (leftBytes === 0 ? MEBIBYTE : 0);
    await appendFile(join(this.root, 'filler'), Buffer.alloc(bytes)).catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    });
  }

  /** Returns the space that {@link fill} took. */
  unfill(): Promise<void> {
    return rm(join(this.root, 'filler'));
  }
}

/** The mount disappears with the process that holds its namespace, which ends when this one does. */
export async function smallDisk(t: ExecutionContext, mebibytes: number): Promise<SmallDisk> {
  const point = await mkdtemp(join(tmpdir(), 'fulcrum-disk-'));
  const script = `mount -t tmpfs -o size=${mebibytes}m tmpfs "$0" && echo mounted && exec cat`;
  const holder = spawn('unshare', [UNSHARE!, 'sh', '-c', script, point], { stdio: ['pipe', 'pipe', 'inherit'] });
  t.teardown(async () => {
    holder.stdin.end();
    await rm(point, { recursive: true, force: true });
  });
  await once(holder.stdout, 'data');
  return new SmallDisk(`/proc/${holder.pid}/root${point}`);
}

/** Starts a cluster in which each node has a disk of its own, with the given size in MiB. */
export async function clusterOnDisks(
  t: ExecutionContext,
  sizes: readonly number[],
  options: StartClusterOptions = {},
): Promise<{ cluster: LocalCluster; disks: SmallDisk[] }> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-full-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  const disks: SmallDisk[] = [];
  for (const [index, size] of sizes.entries()) {
    const disk = await smallDisk(t, size);
    await mkdir(join(disk.root, 'data'));
    await symlink(join(disk.root, 'data'), join(folder, `n${index + 1}`));
    disks.push(disk);
  }
  const cluster = await startCluster({ ...options, nodes: sizes.length, folder });
  t.teardown(() => cluster.stop());
  return { cluster, disks };
}
