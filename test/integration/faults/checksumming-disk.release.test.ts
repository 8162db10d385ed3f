/** Damages real file systems that detect damage themselves. Needs root, btrfs-progs and e2fsprogs. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { readinessAt } from '../../../cluster/processes/readiness.js';
import { Seeded } from '../../chaos/support/seeded.js';
import { until } from '../../until.js';
import { putAll } from '../calls/client-helpers.js';
import { cliIn } from '../cli/run-cli.js';
import * as disk from './value-damage.js';

const PAGE_BYTES = 4_096;
const KEYS = Array.from({ length: 300 }, (_, index) => `key/${index}`);
const run = (program: string, ...args: string[]): unknown => execFileSync(program, args, { stdio: 'pipe' });

/** Returns a new folder whose `n1` is on a file system of this type, or undefined if none can be mounted here. */
function folderWithDisk(type: string) {
  const folder = mkdtempSync(join(tmpdir(), `fulcrum-${type}-`));
  const [image, point] = [join(folder, 'image'), join(folder, 'disk')];
  const mount = (): unknown => run('mount', '-o', 'loop', image, point);
  const remove = (): void => {
    spawnSync('umount', ['-l', point]);
    rmSync(folder, { recursive: true, force: true });
  };
  try {
    writeFileSync(image, '');
    truncateSync(image, 300 * 2 ** 20);
    mkdirSync(point);
    run(`mkfs.${type}`, '-q', image);
    mount();
  } catch {
    return remove();
  }
  test.after.always(remove);
  mkdirSync(join(point, 'n1'));
  symlinkSync(join(point, 'n1'), join(folder, 'n1'));
  return { folder, image, point, mount };
}

async function started(t: ExecutionContext, folder: string, nodes: number) {
  t.timeout(280_000);
  const cluster = await startCluster({ folder, nodes });
  t.teardown(() => cluster.stop());
  return cluster;
}

const [btrfs, ext4] = [folderWithDisk('btrfs'), folderWithDisk('ext4')];

(btrfs ? test.serial : test.serial.skip)('on btrfs, a node with an unreadable table recovers', async (t) => {
  const { folder, image, point, mount } = btrfs!;
  const cluster = await started(t, folder, 3);
  const entries = KEYS.map((key) => ({ key, value: disk.valueOf(key).subarray(0, 400) }));
  await putAll(await cluster.connect(disk.PATIENT), entries, 'ALL');
  await cluster.stop();
  // A start turns LevelDB's log into a table.
  await (await started(t, folder, 3)).stop();
  const table = disk.storeFiles(cluster.nodes[0]!, '.ldb').at(-1)!;
  const page = readFileSync(table).subarray(4 * PAGE_BYTES, 5 * PAGE_BYTES);
  run('umount', point);
  disk.flipBit({ file: image, offset: readFileSync(image).indexOf(page), length: PAGE_BYTES }, new Seeded(1));
  mount();
  t.throws(() => readFileSync(table), { code: 'EIO' });

  const again = await started(t, folder, 3);
  await until(async () => (await readinessAt(again.nodes[0]!.http))?.ready === true);
  t.true(disk.wasMovedAside(again.nodes[0]!));
  const client = await again.connect(disk.PATIENT);
  for (const { key, value } of entries)
    t.true(value.equals((await client.get<Uint8Array>(key, { level: 'ALL' })).value!));
});

(ext4 ? test.serial : test.serial.skip)(
  'on ext4, a value file with a damaged inode stops neither a salvage nor a start',
  async (t) => {
    const { folder, image, point, mount } = ext4!;
    const cluster = await started(t, folder, 1);
    await disk.fill(cluster, KEYS);
    await (await cluster.connect(disk.PATIENT)).put('small', 'intact');
    await cluster.stop();
    const [file] = disk.storeFiles({ folder: join(point, 'n1') }, '.val') as [string];
    run('umount', point);
    run('debugfs', '-w', '-R', `set_inode_field ${relative(point, file)} checksum 1`, image);
    mount();
    t.is(t.throws<NodeJS.ErrnoException & Error>(() => readFileSync(file)).errno, -74);

    const { code, out } = await cliIn(folder)('salvage', 'n1', '--to', 'salvaged', '--json');
    // The write-ahead log still has the values of that file.
    t.is(code, 0, out);
    t.like(JSON.parse(out), { keys: KEYS.length + 1, unreadable: [{ file: 'store/000001.val' }] });
    const client = await (await started(t, folder, 1)).connect(disk.PATIENT);
    t.is((await client.get('small')).value, 'intact');
  },
);
