/** Checks that records and WAL entries keep the encoding of wire version 8 nodes (test/fixtures/README.md). */
import { cp, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import test from 'ava';
import { Level } from 'level';
import { RECORD_PREFIX, RECORDS_END } from '../../../src/adapters/disk/level-database.js';
import { openLevelStore } from '../../../src/adapters/disk/level-store.js';
import { recordCodec } from '../../../src/adapters/disk/record-codec.js';
import { entriesIn } from '../../../src/core/log/entry.js';
import { PayloadReader, PayloadWriter } from '../../../src/core/log/payload.js';
import { readBatch, writeBatch } from '../../../src/node/log/batch-codec.js';
import { decodeCheckpoint } from '../../../src/node/log/checkpoints.js';
import type { Checkpoint } from '../../../src/node/log/write-ahead-log.js';
import { fixture } from '../../fixtures/fixture.js';

test('records and WAL entries of a wire version 8 node re-encode to identical bytes', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-older-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  await cp(fixture('version-8/folders/n1/store'), folder, { recursive: true });

  const store = await openLevelStore({ folder });
  const checkpoint = await new Promise<Checkpoint>((resolve, reject) => {
    store.metadata('log', '', '', 1, (error, [entry]) =>
      error === null ? resolve(decodeCheckpoint(entry!.bytes)) : reject(error),
    );
  });
  await store.close();
  const database = new Level<string, Uint8Array>(folder, { valueEncoding: 'view' });
  const records = await database.iterator({ gte: RECORD_PREFIX, lt: RECORDS_END }).all();
  await database.close();
  t.true(records.length > 20);
  for (const [key, bytes] of records)
    t.deepEqual(Buffer.from(recordCodec.encode(recordCodec.decode(bytes))), Buffer.from(bytes), key);

  const segment = await readFile(fixture('version-8/folders/n1/log/001.log'));
  const entries = entriesIn(segment, checkpoint.id, crc32);
  t.true(entries.length > 20);
  for (const { position, payload } of entries) {
    const { frames, ...batch } = readBatch(new PayloadReader(payload), recordCodec);
    const writer = new PayloadWriter();
    writer.begin();
    writeBatch(writer, { ...batch, frames: frames.map((bytes) => ({ bytes, changes: [] })) }, recordCodec);
    const written = writer.end();
    t.deepEqual(Buffer.from(written.subarray(written.length - payload.length)), Buffer.from(payload), `${position}`);
  }
});
