/**
 * Finds the memory limit of this process's control group (cgroup) and its ancestors. `process.constrainedMemory` misses
 * a limit on an ancestor, such as a systemd slice or a Kubernetes pod.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Returns Infinity if there is no limit, or the system has no cgroups. */
export function cgroupMemoryLimit(root = '/'): number {
  const groups = readOrEmpty(join(root, 'proc/self/cgroup'));
  const mount = join(root, 'sys/fs/cgroup');
  const version1 = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(groups)?.[1];
  if (version1 !== undefined) {
    // The kernel includes the ancestors in this figure. A container may have its own group mounted as the root.
    const stats = withAncestors(version1).map((group) => readOrEmpty(join(mount, 'memory', group, 'memory.stat')));
    return limitIn(/^hierarchical_memory_limit (\d+)$/m.exec(stats.join('\n'))?.[1] ?? '');
  }
  const files = withAncestors(/^0::(.*)$/m.exec(groups)?.[1] ?? '').flatMap((group) =>
    ['memory.max', 'memory.high'].map((name) => join(mount, group, name)),
  );
  return Math.min(...files.map((file) => limitIn(readOrEmpty(file))));
}

/** Lists the group first and the root last. A path with `..` is outside the cgroup namespace, and cannot be read. */
function withAncestors(group: string): string[] {
  const names = group.split('/');
  if (!group.startsWith('/') || names.includes('..')) return [];
  return names.map((_, index) => names.slice(0, names.length - index).join('/'));
}

/** Version 2 writes `max` for no limit. */
function limitIn(text: string): number {
  return Number(text) || Infinity;
}

function readOrEmpty(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
