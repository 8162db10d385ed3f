import test from 'ava';
import type { Client } from '../../../src/client/client.js';
import { compareKeys } from '../../../src/core/scan/key-range.js';
import { fails } from '../client-fixture.js';
import { errorReply } from '../fake-cluster.js';
import { coordinated, scannable } from './scan-cluster.js';

const inBytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));
const KEYS = [
  ...Array.from({ length: 500 }, (_, index) => `key-${index}`),
  ...['\u{1f600}', '\ufffd', 'é', 'a', 'ab', '\u{10000}', 'a\u{1f600}', 'a\uffff'],
].sort(inBytes);

async function listed(client: Client): Promise<string[]> {
  return (await Array.fromAsync(client.listKeys({ pageSize: 7 }))).flat();
}

test('keys are compared as their UTF-8 bytes are', (t) => {
  for (const a of KEYS) {
    for (const b of KEYS.slice(-20)) t.is(Math.sign(compareKeys(a, b)), Math.sign(inBytes(a, b)), `${a} ${b}`);
  }
});

for (const [backEnd, open] of Object.entries({ nodes: coordinated, Cassandra: scannable })) {
  test(`${backEnd}: every key is listed once, in byte order`, async (t) => {
    for (const keys of [KEYS, []]) {
      const { client, done } = await open(keys);
      t.deepEqual(await done(listed(client)), keys);
    }
  });

  test(`${backEnd}: a listing resumes after a failed page, and fails if the next one fails too`, async (t) => {
    for (const failing of [[3], [3, 4]]) {
      const { client, cluster, contents, done } = await open(KEYS);
      let pages = 0;
      cluster.script = (node, request) =>
        failing.includes((pages += 1))
          ? errorReply('UNAVAILABLE', { retryable: false })
          : contents.answer(node, request);
      if (failing.length === 1) t.deepEqual(await done(listed(client)), KEYS);
      else await fails(t, done(listed(client)), 'UNAVAILABLE');
    }
  });
}
