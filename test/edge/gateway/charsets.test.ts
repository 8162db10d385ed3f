/** A text or JSON body is stored as the characters that its charset gives it, or refused. */
import assert from 'node:assert/strict';
import { isUtf8 } from 'node:buffer';
import test from 'ava';
import { fc } from '../../property-testing.js';
import { served } from './gateway-rig.js';

const hex = (text: string): Buffer => Buffer.from(text, 'hex');

/** Characters and their bytes, from iconv. Node's own TextDecoder misreads the last one of EUC-KR and of Big5. */
const CHARSETS: Record<string, Record<string, string>> = {
  'UTF-8': { é: 'c3a9', '😀': 'f09f9880', '\ufeff': 'efbbbf' },
  'us-ascii': { '~': '7e' },
  'ISO-8859-1': { Ã: 'c3', '©': 'a9' },
  'windows-1252': { '€': '80', é: 'e9' },
  'koi8-r': { ж: 'd6' },
  shift_jis: { 表: '955c' },
  gb18030: { 中: 'd6d0', '😀': '9439fc36' },
  'euc-kr': { 한: 'c7d1', 똠: '8c63' },
  big5: { 中: 'a4a4', 𧉧: '8745' },
  'utf-16le': { a: '6100', '"': '2200', '😀': '3dd800de' },
  'utf-16be': { a: '0061', '"': '0022', '😀': 'd83dde00' },
};

function put(type: string, body: Uint8Array): RequestInit {
  return { method: 'PUT', body, headers: { 'content-type': type } };
}

test('a text or JSON body is decoded by its charset', async (t) => {
  const { ask } = await served(t);
  const texts = fc.constantFrom(...Object.keys(CHARSETS)).chain((charset) => {
    const bytesOf = { a: '61', '"': '22', ...CHARSETS[charset] };
    const characters = fc.array(fc.constantFrom(...Object.entries(bytesOf).filter(([one]) => one !== '"')));
    return fc.record({ charset: fc.constant(charset), quote: fc.constant(bytesOf['"']), characters });
  });
  const types = fc.constantFrom('text/plain', 'Text/CSV;header=absent', 'application/json', 'application/ld+json');
  await fc.assert(
    fc.property(texts, types, fc.boolean(), async ({ charset, quote, characters }, type, isQuoted) => {
      const bytes = characters.map(([, one]) => one).join('');
      const body = hex(type.endsWith('json') ? quote + bytes + quote : bytes);
      const answer = await ask('/kv/k', put(`${type}; Charset=${isQuoted ? `"${charset}"` : charset}`, body));
      assert.equal(answer.status, 200, await answer.text());
      assert.equal(await (await ask('/kv/k')).json(), characters.map(([one]) => one).join(''));
    }),
  );
  t.pass();
});

test('text without a charset is stored exactly if it is UTF-8, and refused otherwise', async (t) => {
  const { ask } = await served(t);
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 3 }), async (body) => {
      assert.equal((await ask('/kv/k', put('text/plain', body))).status, isUtf8(body) ? 200 : 400);
      if (isUtf8(body)) assert.ok(Buffer.from((await (await ask('/kv/k')).json()) as string).equals(body));
    }),
    { numRuns: 40 },
  );
  t.pass();
});

test('invalid bytes, unknown charsets and malformed types are refused, and store nothing', async (t) => {
  const { ask, cluster } = await served(t);
  for (const [type, bytes, status] of [
    ['text/plain; charset=us-ascii', 'c3a9', 400],
    ['text/plain; charset=shift_jis', '6195', 400],
    ['text/plain; charset=utf-16le', '610062', 400],
    ['text/plain; charset=utf-16be', 'd83d0061', 400],
    ['text/plain; charset=utf-16', '0061', 415],
    ['text/plain; charset=utf-7', '2b414f6b2d', 415],
    ['text/plain; charset=iso-2022-kr', '61', 415],
    ['application/json; charset=ebcdic', '31', 415],
    ['text/plain charset=koi8-r', '61', 415],
  ] as const) {
    for (const [path, method] of [
      ['/kv/k', 'PUT'],
      ['/kv/k/', 'POST'],
    ] as const) {
      const answer = await ask(path, { ...put(type, hex(bytes)), method });
      t.like(await answer.json(), { status, code: 'INVALID_ARGUMENT', definite: true }, type);
      t.false(answer.headers.has('accept-encoding'), 'that header would blame the content coding');
    }
  }
  t.is(cluster.received.filter(({ request }) => request.kind === 'mutate').length, 0);
});

test('a charset does not change a body that is stored as bytes', async (t) => {
  const { ask } = await served(t);
  await ask('/kv/k', put('application/xml; charset=unknown', hex('e9ff')));
  t.deepEqual(await (await ask('/kv/k')).bytes(), Uint8Array.of(0xe9, 0xff));
});
