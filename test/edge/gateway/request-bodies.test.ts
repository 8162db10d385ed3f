import { PassThrough, Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import test from 'ava';
import { UploadBudget } from '../../../src/core/limits/upload-budget.js';
import { readBody } from '../../../src/edge/body-decoding.js';
import { RequestBody } from '../../../src/edge/request-body.js';
import { FakeClock } from '../../client/fake-clock.js';
import { until } from '../../until.js';
import { startUpload } from '../http-upload.js';
import { pumped, served } from './gateway-rig.js';

const MEBIBYTE = 1024 * 1024;

function read(source: Readable, headers = {}, uploads = new UploadBudget(new FakeClock())): Promise<Buffer> {
  return readBody(new RequestBody(uploads, {}), source, headers, 2 * MEBIBYTE);
}

test('a body is read completely, and an oversized or broken body is rejected', async (t) => {
  const parts = [Buffer.from('ab'), Buffer.alloc(50_000, 'c'), Buffer.from('d')];
  t.deepEqual(await read(Readable.from(parts)), Buffer.concat(parts));
  await t.throwsAsync(read(Readable.from([Buffer.alloc(2 * MEBIBYTE + 1)])), { message: /exceeds the limit/ });
  const broken = new PassThrough();
  const breaking = read(broken);
  broken.destroy(new Error('gone'));
  await t.throwsAsync(breaking, { message: 'gone' });
});

test('a compressed body counts with its decompressed size', async (t) => {
  const uploads = new UploadBudget(new FakeClock());
  await read(Readable.from([gzipSync(Buffer.alloc(MEBIBYTE))]), { 'content-encoding': 'gzip' }, uploads);
  t.is(uploads.reservedBytes, MEBIBYTE);
});

test('stalled uploads delay no small write, and lose their memory to a large one', async (t) => {
  const here = await served(t);
  const { uploads, url } = here;
  const stalled = [startUpload(t, `${url}/kv/a`, 'PUT', 2 * MEBIBYTE)];
  await until(() => uploads.reservedBytes === 2 * MEBIBYTE);
  stalled.push(startUpload(t, `${url}/kv/b`, 'PUT', 2 * MEBIBYTE));
  await until(() => uploads.reservedBytes === 4 * MEBIBYTE);
  t.is((await here.ask('/kv/small', { method: 'PUT', body: 'v' })).status, 200);

  const large = startUpload(t, `${url}/kv/large`, 'PUT', MEBIBYTE);
  large.finish();
  await until(() => uploads.waitingCount === 1);
  const refused = await pumped(here, Promise.race(stalled.map(({ response }) => response)), 2_000);
  t.deepEqual([refused.statusCode, refused.headers['retry-after']], [503, '1']);
  t.is((await pumped(here, large.response)).statusCode, 200);

  t.is(uploads.reservedBytes, 2 * MEBIBYTE);
  for (const { abort } of stalled) abort();
  await until(() => uploads.reservedBytes === 0);
});

test('stalled uploads of one user on many connections leave memory for another user', async (t) => {
  const here = await served(t, {}, [], true);
  const { uploads, url, ask } = here;
  const stalled = Array.from({ length: 30 }, () =>
    startUpload(t, `${url}/kv/stalled`, 'PUT', MEBIBYTE / 4, { authorization: 'Bearer ada:secret' }),
  );
  await until(() => uploads.waitingCount >= 10);
  const headers = { authorization: 'Bearer bob:secret' };
  t.is((await ask('/kv/large', { method: 'PUT', headers, body: Buffer.alloc(200_000) })).status, 200);

  for (const { abort } of stalled) abort();
  const released = until(() => uploads.reservedBytes === 0);
  await pumped(here, released);
});
