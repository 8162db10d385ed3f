import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import test from 'ava';
import { decodeText } from '../../src/adapters/disk/text-files.js';
import { asUtf8 } from '../../src/bin/text-stream.js';
import { fc } from '../property-testing.js';

const RUNS = { numRuns: 300 };

// In UTF-16, 上 and ਕ each contain the byte of a line feed.
const character = fc.constantFrom('a', ',', '\n', '\r\n', 'é', '上', 'ਕ', '😀', '\ufeff', '\ufffd');
const text = fc.string({ unit: character }).map((rest) => `k${rest}`);
const chunkSizes = fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1 });
const encoding = fc.constantFrom('utf-8', 'utf-16le', 'utf-16be');

function encode(content: string, name: string): Buffer {
  if (name === 'utf-8') return Buffer.from(content);
  const bytes = Buffer.from(content, 'utf16le');
  return name === 'utf-16le' ? bytes : bytes.swap16();
}

/** Decodes the bytes in chunks whose sizes repeat. */
async function decode(bytes: Buffer, sizes: readonly number[], name?: string): Promise<string> {
  const chunks: Buffer[] = [];
  for (let at = 0; at < bytes.length;) chunks.push(bytes.subarray(at, (at += sizes[chunks.length % sizes.length]!)));
  return (await buffer(asUtf8(Readable.from(chunks), { name: 'Input', remedy: 'Remedy', encoding: name }))).toString();
}

test('a byte order mark decides the encoding, wherever chunks end', async (t) => {
  const named = fc.constantFrom(undefined, 'windows-1252', 'utf-16le');
  const holds = fc.property(text, encoding, named, chunkSizes, async (content, actual, name, sizes) => {
    const bytes = encode(`\ufeff${content}`, actual);
    t.is(await decode(bytes, sizes, name), content);
    t.is(decodeText(bytes), content);
  });
  await fc.assert(holds, RUNS);
});

test('text without a byte order mark is read in the named encoding, wherever chunks end', async (t) => {
  const holds = fc.property(text, encoding, chunkSizes, async (content, name, sizes) => {
    t.is(await decode(encode(content, name), sizes, name), content);
  });
  await fc.assert(holds, RUNS);
  for (const size of [1, 2, 3]) t.is(await decode(Buffer.from('955c0a93fa', 'hex'), [size], 'shift_jis'), '表\n日');
});

test('UTF-16 without a byte order mark is refused unless it is named', async (t) => {
  const holds = fc.property(text, fc.constantFrom('utf-16le', 'utf-16be'), chunkSizes, async (content, name, sizes) => {
    const message = /UTF-16 without a byte order mark/;
    await t.throwsAsync(decode(encode(content, name), sizes), { code: 'INVALID_ARGUMENT', message });
    t.throws(() => decodeText(encode(content, name)), { message });
  });
  await fc.assert(holds, RUNS);
});

test('invalid UTF-8 is refused with its line, wherever chunks end', async (t) => {
  const invalid = fc.constantFrom('e9', 'ff', '80', 'c0af', 'eda080', 'f09f98');
  const rest = fc.oneof(text, fc.constantFrom('', '\n'));
  const holds = fc.property(text, invalid, rest, chunkSizes, async (before, hex, after, sizes) => {
    const bytes = Buffer.concat([Buffer.from(before), Buffer.from(hex, 'hex'), Buffer.from(after)]);
    const message = `Input cannot be read at line ${before.split('\n').length}: it is not valid UTF-8 text. Remedy.`;
    await t.throwsAsync(decode(bytes, sizes), { code: 'INVALID_ARGUMENT', message });
  });
  await fc.assert(holds, RUNS);
});

test('text that ends inside a character is refused', async (t) => {
  const holds = fc.property(text, encoding, fc.nat(2), chunkSizes, async (content, name, cut, sizes) => {
    const bytes = encode(`\ufeff${content}😀`, name).subarray(0, -1 - cut);
    const message = `it is not valid ${name.toUpperCase()} text`;
    await t.throwsAsync(decode(bytes, sizes), {
      message: `Input cannot be read at line ${content.split('\n').length}: ${message}. Remedy.`,
    });
    t.throws(() => decodeText(bytes), { message: `${message}. Save it as UTF-8` });
  });
  await fc.assert(holds, RUNS);
});

test('input that is shorter than a byte order mark is read', async (t) => {
  for (const content of ['', 'a', 'é']) t.is(await decode(Buffer.from(content), [1]), content);
});
