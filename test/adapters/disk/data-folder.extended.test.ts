import { chmod, cp, mkdir, mkdtemp, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { waitUntil } from '../../../cluster/processes/wait.js';
import {
  readDamageMarker,
  markDamaged,
  openDataFolder,
  quarantineDamagedData,
} from '../../../src/adapters/disk/data-folder.js';
import { FulcrumError } from '../../../src/core/errors.js';

async function newFolder(t: ExecutionContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-folder-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  return join(folder, 'data', 'n1');
}

test('a new data folder is created and is not mistaken for a copy when reopened', async (t) => {
  const folder = await newFolder(t);
  const options = { folder, cluster: 'c', node: 'n1' };
  t.true((await openDataFolder(options)).isOriginal);
  t.true((await openDataFolder(options)).isOriginal);
  t.deepEqual(await readdir(folder), ['.gitignore', 'identity.json']);
});

test('a copied data folder is detected as a copy until stamp() rewrites its identity file', async (t) => {
  const folder = await newFolder(t);
  const options = { folder, cluster: 'c', node: 'n1' };
  await openDataFolder(options);
  await cp(folder, `${folder}-copy`, { recursive: true });
  const copy = await openDataFolder({ ...options, folder: `${folder}-copy` });
  t.false(copy.isOriginal);
  await copy.stamp();
  t.true((await openDataFolder({ ...options, folder: `${folder}-copy` })).isOriginal);
});

/** Creates n1's folder, then waits for the file system clock to tick so that new files get a later creation time. */
async function usedFolder(t: ExecutionContext) {
  const options = { folder: await newFolder(t), cluster: 'c', node: 'n1' };
  const opened = await openDataFolder(options);
  const file = join(options.folder, 'identity.json');
  const probe = `${options.folder}-clock`;
  const hasTicked = await waitUntil(async () => {
    await writeFile(probe, 'now');
    return (await stat(probe)).mtimeMs > (await stat(file)).mtimeMs;
  }, 60_000);
  t.true(hasTicked, 'the clock of the file system has advanced');
  return { options, opened, file, text: await readFile(file, 'utf8') };
}

test('a copied data folder is detected even if its identity file lists the correct inode', async (t) => {
  const { options, text } = await usedFolder(t);
  const folder = `${options.folder}-copy`;
  await cp(options.folder, folder, { recursive: true });
  const file = join(folder, 'identity.json');
  const { ino } = await stat(file, { bigint: true });
  await writeFile(file, text.replace(/(?<="inode": ")\d+/, String(ino)));
  t.false((await openDataFolder({ ...options, folder })).isOriginal);
});

test.serial('a copied identity file is detected even if it reuses the inode of the deleted original', async (t) => {
  for (let round = 0; round < 10; round += 1) {
    const { options, file, text } = await usedFolder(t);
    await rm(file);
    await writeFile(file, text);
    t.false((await openDataFolder(options)).isOriginal);
  }
});

test('an outdated copy of a data folder is detected if it is restored in place', async (t) => {
  const { options, opened, file, text } = await usedFolder(t);
  // The second rewrite of the identity file may reuse the original inode.
  await opened.stamp();
  await opened.stamp();
  t.true((await openDataFolder(options)).isOriginal);
  await writeFile(file, text);
  t.false((await openDataFolder(options)).isOriginal);
});

test('a running node refuses to rewrite its identity file if a copy has replaced its data folder', async (t) => {
  const { options, opened } = await usedFolder(t);
  await rename(options.folder, `${options.folder}-aside`);
  await cp(`${options.folder}-aside`, options.folder, { recursive: true });
  await t.throwsAsync(opened.stamp(), { message: /changed by another process/ });
  t.false((await openDataFolder(options)).isOriginal);
});

test('a data folder without an identity file is treated as a copy until stamp() writes one', async (t) => {
  const options = { folder: await newFolder(t), cluster: 'c', node: 'n1' };
  await mkdir(join(options.folder, 'log'), { recursive: true });
  t.false((await openDataFolder(options)).isOriginal);
  const again = await openDataFolder(options);
  t.false(again.isOriginal);
  await again.stamp();
  t.true((await openDataFolder(options)).isOriginal);
});

test('a data folder is not mistaken for a copy after a move or chmod', async (t) => {
  const { options, file } = await usedFolder(t);
  await chmod(file, 0o660);
  await rename(options.folder, `${options.folder}-moved`);
  t.true((await openDataFolder({ ...options, folder: `${options.folder}-moved` })).isOriginal);
});

test('an older identity file without the stamp field is trusted and can be upgraded', async (t) => {
  const { options, file, text } = await usedFolder(t);
  await writeFile(file, text.replace(/,\s+"stamp": "\w+"/, ''));
  const earlier = await openDataFolder(options);
  t.true(earlier.isOriginal);
  await earlier.stamp();
  t.regex(await readFile(file, 'utf8'), /"stamp"/);
});

test('damaged data is moved aside together with its damage marker', async (t) => {
  const folder = await newFolder(t);
  await openDataFolder({ folder, cluster: 'c', node: 'n1' });
  await mkdir(join(folder, 'store'));
  markDamaged(folder, 'the record of a key');
  t.is(await readDamageMarker(folder), 'the record of a key\n');
  const aside = await quarantineDamagedData(folder);
  t.deepEqual((await readdir(aside)).sort(), ['damaged.txt', 'store']);
  t.is(await readDamageMarker(folder), undefined);
});

test('the folder of another node or of another cluster is refused and left alone', async (t) => {
  const folder = await newFolder(t);
  const options = { folder, cluster: 'c', node: 'n1' };
  await openDataFolder(options);
  const before = await readFile(join(folder, 'identity.json'), 'utf8');
  for (const wrong of [{ node: 'n2' }, { cluster: 'd' }]) {
    const error = await t.throwsAsync(openDataFolder({ ...options, ...wrong }), { instanceOf: FulcrumError });
    t.is(error.code, 'INVALID_ARGUMENT');
    t.regex(error.message, /belongs to node n1 of cluster c/);
  }
  t.is(await readFile(join(folder, 'identity.json'), 'utf8'), before);
});

test('an unparsable identity file is rejected and left unchanged', async (t) => {
  const folder = await newFolder(t);
  const options = { folder, cluster: 'c', node: 'n1' };
  await openDataFolder(options);
  for (const text of ['', '{', 'null', '[]', '{"cluster":"c","node":1,"folderId":"x"}']) {
    await writeFile(join(folder, 'identity.json'), text);
    await t.throwsAsync(openDataFolder(options), { instanceOf: FulcrumError, message: /does not identify a node/ });
    t.is(await readFile(join(folder, 'identity.json'), 'utf8'), text);
  }
});

/** Creates n1's identity file and returns every variant of it with one bit or one byte flipped. */
async function flippedIdentities(t: ExecutionContext) {
  const options = { folder: await newFolder(t), cluster: 'c', node: 'n1' };
  await openDataFolder(options);
  const file = join(options.folder, 'identity.json');
  const original = await readFile(file);
  const masks = [1, 2, 4, 8, 16, 32, 64, 128, 255];
  const flips = [...original].flatMap((byte, at) =>
    masks.map((mask) => Buffer.from(original).fill(byte ^ mask, at, at + 1)),
  );
  return { options, file, flips };
}

test('a copied data folder still opens and is detected as a copy with any byte of its identity file corrupted', async (t) => {
  const { options, flips } = await flippedIdentities(t);
  const folder = `${options.folder}-copy`;
  await mkdir(folder);
  for (const flipped of flips) {
    await writeFile(join(folder, 'identity.json'), flipped);
    t.false((await openDataFolder({ ...options, folder })).isOriginal, flipped.toString());
  }
});

test("no corrupt byte in an identity file makes a node trust another node's data folder", async (t) => {
  const { options, file, flips } = await flippedIdentities(t);
  for (const flipped of flips) {
    await writeFile(file, flipped);
    // One flipped bit turns "n1" into "n3".
    const found = await openDataFolder({ ...options, node: 'n3' }).catch(() => undefined);
    t.not(found?.isOriginal, true, flipped.toString());
  }
});

test('no flipped byte downgrades an identity file to the older inode-only check', async (t) => {
  const { options, file, flips } = await flippedIdentities(t);
  for (const flipped of flips) {
    await writeFile(file, flipped);
    t.false((await openDataFolder(options)).isOriginal, flipped.toString());
  }
});

test('stamp() rewrites a damaged identity file', async (t) => {
  const { options, file, flips } = await flippedIdentities(t);
  await writeFile(file, flips[0]!);
  const damaged = await openDataFolder(options);
  t.false(damaged.isOriginal);
  await damaged.stamp();
  t.true((await openDataFolder(options)).isOriginal);
});

test("an earlier release's identity file is trusted, and tolerates a corrupt byte once upgraded", async (t) => {
  const { options, file } = await flippedIdentities(t);
  for (const knowsInode of [false, true]) {
    const inode = knowsInode ? String((await stat(file, { bigint: true })).ino) : undefined;
    await writeFile(file, JSON.stringify({ cluster: 'c', node: 'n1', inode }));
    const earlier = await openDataFolder(options);
    t.true(earlier.isOriginal);
    await earlier.stamp();
    await writeFile(file, (await readFile(file)).fill(0, 0, 1));
    await t.notThrowsAsync(openDataFolder(options));
  }
});

test('opening fails if the folder cannot be created', async (t) => {
  const folder = await newFolder(t);
  const file = join(folder, '..', '..', 'file');
  await writeFile(file, '');
  const options = { folder: join(file, 'n1'), cluster: 'c', node: 'n1' };
  const error = await t.throwsAsync(openDataFolder(options), { instanceOf: FulcrumError });
  t.is(error.code, 'UNAVAILABLE');
});
