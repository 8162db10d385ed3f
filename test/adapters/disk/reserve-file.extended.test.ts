import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';

const withStrace = spawnSync('strace', ['-o', '/dev/null', 'true']).status === 0 ? test : test.skip;

withStrace('the reserve file leaves at most 1 MiB for the kernel to write later', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'fulcrum-reserve-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  const source = new URL('../../../src/adapters/disk/reserve-file.js', import.meta.url).href;
  const program = 'await new (await import(process.argv[1])).ReserveFile(process.argv[2]).grow(3 * 2 ** 20)';
  const trace = join(folder, 'trace');
  const options = ['-f', '-o', trace, '-P', join(folder, 'reserve'), '-e', 'trace=write,fsync,fdatasync'];
  const env = { ...process.env, UV_USE_IO_URING: '0' };
  spawnSync('strace', [...options, process.execPath, '--input-type=module', '-e', program, source, folder], { env });
  const unsyncedBytes = [0];
  for (const [, call, result] of readFileSync(trace, 'utf8').matchAll(/(write|sync)\b.* = (\d+)$/gm))
    unsyncedBytes.push(call === 'write' ? unsyncedBytes.at(-1)! + Number(result) : 0);
  t.deepEqual([Math.max(...unsyncedBytes), unsyncedBytes.at(-1)], [2 ** 20, 0]);
});
