import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { cgroupMemoryLimit } from '../../../src/adapters/system/cgroup-memory.js';

/** `files` are relative to /sys/fs/cgroup. */
function limitWith(t: ExecutionContext, groups: string, files: Record<string, string>): number {
  const root = mkdtempSync(join(tmpdir(), 'fulcrum-cgroup-'));
  t.teardown(() => rmSync(root, { recursive: true }));
  for (const [name, text] of Object.entries({ ...files, '../../../proc/self/cgroup': groups })) {
    const file = join(root, 'sys/fs/cgroup', name);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `${text}\n`);
  }
  return cgroupMemoryLimit(root);
}

test('with cgroup v2, the lowest limit of the group and its ancestors applies', (t) => {
  const files = { 'a/b/c/memory.max': 'max', 'a/b/memory.max': '900', 'a/memory.max': '700', 'x/memory.max': '1' };
  t.is(limitWith(t, '0::/a/b/c', files), 700);
  t.is(limitWith(t, '0::/a/b/c', { ...files, 'a/b/memory.high': '600' }), 600);
  t.is(limitWith(t, '0::/', { ...files, 'memory.max': '500' }), 500);
});

test('with cgroup v1, the hierarchical limit applies, also if the group is mounted as the root', (t) => {
  const groups = '5:cpu,cpuacct:/x\n4:memory:/a/b\n0::/';
  const stat = (limit: number): string => `cache 1\nhierarchical_memory_limit ${limit}\nhierarchical_memsw_limit 2`;
  t.is(limitWith(t, groups, { 'memory/a/b/memory.stat': stat(700), 'memory/memory.stat': stat(2 ** 63) }), 700);
  t.is(limitWith(t, groups, { 'memory/memory.stat': stat(500) }), 500);
});

test('there is no limit without cgroups, or for a group outside the namespace', (t) => {
  t.is(cgroupMemoryLimit(join(tmpdir(), 'fulcrum-no-such-folder')), Infinity);
  t.is(limitWith(t, '0::/a', { 'a/memory.max': 'max', 'a/memory.high': 'nonsense' }), Infinity);
  t.is(limitWith(t, '0::/../a', { 'memory.max': '500' }), Infinity);
});
