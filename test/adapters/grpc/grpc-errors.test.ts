/** A status must fit in the 4 KiB that nginx allows for response headers by default. */
import test from 'ava';
import { failure, frameRefusal, statusOf, type CallStatus } from '../../../src/adapters/grpc/grpc-errors.js';
import { fc } from '../../property-testing.js';

/** Leaves space for the standard headers. */
const BYTES_MAX = 3_850;
const FAILED = { code: 'CONDITION_FAILED', definite: true, retryable: false } as const;

function bytesOf({ details, metadata }: CallStatus): number {
  return Object.entries(metadata.getMap()).flat().join('').length + encodeURI(details).length;
}

const texts = fc
  .tuple(fc.constantFrom('k', ' ', '%', 'ä', '文', '😀', '\ud800'), fc.nat(5_000))
  .map(([character, count]) => character.repeat(count));

test('no error makes a status large, or costs it its code and operation ID', async (t) => {
  await fc.assert(
    fc.property(texts, texts, fc.array(texts), (message, key, missing) => {
      const status = statusOf({ kind: 'error', error: { ...FAILED, message, key, missing } }, 'id');
      t.true(bytesOf(status) <= BYTES_MAX);
      t.like(status.metadata.getMap(), { 'fulcrum-code': FAILED.code, 'fulcrum-operation-id': 'id' });
      t.true(bytesOf(frameRefusal(new Error(message))) <= BYTES_MAX);
    }),
  );
});

test('the longest key is sent intact, and the message keeps its start and its end', (t) => {
  const key = '😀'.repeat(256);
  const status = failure({ ...FAILED, key, message: `the check of ${key} failed. Nothing was changed` });
  t.is(decodeURIComponent(String(status.metadata.get('fulcrum-key')[0])), key);
  t.regex(status.details, /^the check of (?:😀)+\.\.\.(?:😀)+ failed\. Nothing was changed$/u);
});

test('a message that fits is unchanged', (t) => {
  const message = `the key ${'k'.repeat(1_024)} already exists`;
  t.is(failure({ ...FAILED, message }).details, message);
});
