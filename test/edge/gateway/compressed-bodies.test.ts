import { Readable } from 'node:stream';
import { deflateSync, gzipSync } from 'node:zlib';
import test from 'ava';
import { readBody } from '../../../src/edge/body-decoding.js';
import { RequestBody } from '../../../src/edge/request-body.js';
import { served } from './gateway-rig.js';

function put(coding: string, body: Uint8Array): RequestInit {
  return { method: 'PUT', body, headers: { 'content-type': 'application/json', 'content-encoding': coding } };
}

test('a compressed body is stored decompressed', async (t) => {
  const { ask } = await served(t);
  const bodies = { GZIP: gzipSync('[1]'), deflate: deflateSync('[1]'), identity: Buffer.from('[1]') };
  for (const [coding, body] of Object.entries(bodies)) {
    t.is((await ask(`/kv/${coding}`, put(coding, body))).status, 200);
    t.deepEqual(await (await ask(`/kv/${coding}`)).json(), [1]);
  }
});

test('damaged, oversized and unknown codings are refused by name and store nothing', async (t) => {
  const { ask, registers, uploads } = await served(t);
  const good = gzipSync('[1]');
  for (const body of [Buffer.from('[1]'), good.subarray(0, -4), Buffer.concat([good, Buffer.from('\0more')])]) {
    const answer = await ask('/kv/k', put('gzip', body));
    t.is(answer.status, 400);
    t.regex(await answer.text(), /not valid gzip data/);
  }
  const large = await ask('/kv/k', put('gzip', gzipSync(Buffer.alloc(8 * 1024 * 1024))));
  t.is(large.status, 413);
  t.regex(await large.text(), /decompressed request body exceeds/);
  const unknown = await ask('/kv/k', put('zstd', good));
  t.deepEqual([unknown.status, unknown.headers.get('accept-encoding')], [415, 'gzip, deflate']);
  t.deepEqual(registers.of('k'), []);
  await t.throwsAsync(
    readBody(new RequestBody(uploads, {}), Readable.from([good]), { 'transfer-encoding': 'gzip, chunked' }, 100),
    {
      message: /Transfer-Encoding: gzip, chunked is not supported/,
    },
  );
});
