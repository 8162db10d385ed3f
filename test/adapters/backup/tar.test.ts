import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import test from 'ava';
import type { BackupFile } from '../../../src/adapters/backup/part-files.js';
import { fromTar, toTar } from '../../../src/adapters/backup/tar.js';
import { CodecError } from '../../../src/adapters/wire/codec-error.js';

const FILES = [700, 0, 1_024].map((size) => ({ name: `file-${size}`, bytes: Buffer.alloc(size, size % 256) }));
const RELEASED = readFileSync(new URL('../../../../test/fixtures/archive-0.2.0.tar', import.meta.url));

async function filesOf(chunks: Iterable<Uint8Array>): Promise<BackupFile[]> {
  const files: BackupFile[] = [];
  for await (const file of fromTar(Readable.from(chunks))) files.push(file);
  return files;
}

test('archives of this release and of 0.2.0 are read', async (t) => {
  t.deepEqual(await filesOf([RELEASED]), FILES);
  t.deepEqual(await filesOf([await buffer(toTar(Readable.from(FILES)))]), FILES);
});

test('data after the end of an archive is ignored', async (t) => {
  for (const extra of [Buffer.from('done\n'), Buffer.alloc(100_000, 'x'), Buffer.alloc(10_000), RELEASED])
    t.deepEqual(await filesOf([RELEASED, extra, extra]), FILES);
});

test('a truncated archive is reported, even if it ends between two files', async (t) => {
  for (let length = 0; length < RELEASED.length - 512; length += 128)
    await t.throwsAsync(filesOf([RELEASED.subarray(0, length)]), { instanceOf: CodecError, message: /ends too early/ });
});

test('a damaged tar header is reported', async (t) => {
  for (const offset of [0, 1_536]) {
    const damaged = Buffer.from(RELEASED).fill('x', offset, offset + 1);
    await t.throwsAsync(filesOf([damaged]), { instanceOf: CodecError, message: /not a tar file, or is damaged/ });
  }
});

test('an error of the source passes through the tar reader and writer unchanged', async (t) => {
  const error = new Error('the source failed');
  function* failAfter<T>(item: T): Generator<T> {
    yield item;
    throw error;
  }
  await t.throwsAsync(filesOf(failAfter(RELEASED.subarray(0, 600))), { is: error });
  await t.throwsAsync(buffer(toTar(Readable.from(failAfter(FILES[0])))), { is: error });
});
