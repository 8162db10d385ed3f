/** Sizes node processes for a memory limit, and reads their memory use and written bytes from Linux's /proc. */
import { readFileSync } from 'node:fs';
import type { StepContext } from '../load/capacity-step.js';

const MEMORY_MIB = 1_024;
const SAMPLE_MS = 200;

interface Processes {
  readonly nodes: readonly { readonly pid?: number | undefined }[];
}

/** Gives later child processes the memory limit and heap size that they would see in a container. */
export function sizeChildProcesses(memoryMiB = MEMORY_MIB): void {
  const limit = `--import=data:text/javascript,process.constrainedMemory=()=>${memoryMiB * 2 ** 20}`;
  process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} --max-old-space-size=${memoryMiB / 2} ${limit}`;
}

/** Returns a field of /proc/PID/FILE for each node that has the file. */
export function procFields({ nodes }: Processes, file: 'status' | 'io', field: string): number[] {
  return nodes.flatMap(({ pid }) => {
    try {
      const match = new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(readFileSync(`/proc/${pid}/${file}`, 'utf8'));
      return match === null ? [] : [Number(match[1])];
    } catch {
      return [];
    }
  });
}

/** Runs `work`, and reports the highest memory use of any node during it. */
export async function withPeakMemory(
  cluster: Processes,
  report: StepContext['report'],
  work: () => Promise<void>,
): Promise<void> {
  let [anonymousKiB, mappedKiB] = [0, 0];
  const sample = (): void => {
    anonymousKiB = Math.max(anonymousKiB, ...procFields(cluster, 'status', 'RssAnon'));
    mappedKiB = Math.max(mappedKiB, ...procFields(cluster, 'status', 'RssFile'));
  };
  const timer = setInterval(sample, SAMPLE_MS);
  try {
    await work();
  } finally {
    clearInterval(timer);
    sample();
    report({ name: 'peak anonymous memory, MiB', value: anonymousKiB / 1_024, atMost: MEMORY_MIB });
    report({ name: 'peak file-mapped memory, MiB', value: mappedKiB / 1_024 });
  }
}
