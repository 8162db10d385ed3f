/** Describes the benchmark machine and warns about conditions that distort measurements. */
import { closeSync, fsyncSync, openSync, rmSync, statfsSync, writeSync } from 'node:fs';
import { arch, availableParallelism, cpus, loadavg, platform, release, totalmem } from 'node:os';
import { join } from 'node:path';

export interface MachineFacts {
  readonly cores: number;
  readonly cpu: string;
  readonly memoryBytes: number;
  readonly platform: string;
  readonly node: string;
  /** Runnable processes, averaged over the last minute before the run. */
  readonly loadAverage: number;
  /** Median time to write and fsync 4 KiB in the data directory. */
  readonly syncMs: number;
  /** True if the data directory is on an in-memory file system, which makes fsync free. */
  readonly dataInMemory: boolean;
}

/** Background load above this fraction of the cores triggers a warning. */
const BUSY_SHARE = 0.25;
const SYNC_SAMPLES = 25;
/** f_type of tmpfs and ramfs (statfs(2)). */
const MEMORY_FILE_SYSTEMS = [0x01021994, 0x858458f6];

/**
 * Describes the benchmark machine. Sample `loadAverage` before starting the cluster, to exclude the benchmark's own
 * load.
 */
export function machineFacts(folder: string, loadAverage: number): MachineFacts {
  return {
    cores: availableParallelism(),
    cpu: cpus()[0]?.model.trim() ?? 'unknown',
    memoryBytes: totalmem(),
    platform: `${platform()} ${release()} ${arch()}`,
    node: process.version,
    loadAverage,
    syncMs: medianSyncMs(folder),
    dataInMemory: platform() === 'linux' && MEMORY_FILE_SYSTEMS.includes(statfsSync(folder).type),
  };
}

export function currentLoad(): number {
  return loadavg()[0] ?? 0;
}

export function machineWarnings({ cores, loadAverage, dataInMemory }: MachineFacts): string[] {
  const warnings: string[] = [];
  if (loadAverage > cores * BUSY_SHARE) {
    const load = loadAverage.toFixed(1);
    warnings.push(
      `The machine was busy before the run began (load average ${load} on ${cores} cores), so the results are unreliable.`,
    );
  }
  if (dataInMemory) {
    warnings.push('The data is on a file system in memory, so durable writes cost no disk: set TMPDIR to a real disk.');
  }
  return warnings;
}

/** Returns a warning if unrelated processes used significant CPU time during the run. */
export function backgroundLoadWarning(othersCores: number | null, cores: number): string | undefined {
  if (othersCores === null || othersCores <= cores * BUSY_SHARE) return undefined;
  return `Other programs used ${othersCores.toFixed(1)} of ${cores} cores during the run, so the results are unreliable.`;
}

/** Returns the non-idle CPU time of all cores since boot, in milliseconds. */
export function totalCpuBusyMs(): number {
  return cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);
}

function medianSyncMs(folder: string): number {
  const path = join(folder, 'sync-probe');
  const block = Buffer.alloc(4096, 1);
  const file = openSync(path, 'w');
  try {
    const samples = Array.from({ length: SYNC_SAMPLES }, () => {
      const startedMs = performance.now();
      writeSync(file, block);
      fsyncSync(file);
      return performance.now() - startedMs;
    });
    return samples.sort((a, b) => a - b)[Math.floor(SYNC_SAMPLES / 2)]!;
  } finally {
    closeSync(file);
    rmSync(path, { force: true });
  }
}
