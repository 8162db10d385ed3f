import { runInNewContext } from 'node:vm';
import test from 'ava';
import { MsgpackValueCodec } from '../../src/adapters/wire/value-codec.js';
import { SchemaCheck } from '../../src/client/collections/schema-check.js';
import { ValueDiff } from '../../src/client/collections/value-diff.js';
import { messageOf } from '../../src/core/errors.js';

test('a schema that returns a promise from another VM context is awaited', async (t) => {
  const validate = runInNewContext(
    'async (value) => value > 0 ? { value } : { issues: [{ message: "too small" }] }',
  ) as () => Promise<{ value: number }>;
  const check = new SchemaCheck<number>(
    { '~standard': { version: 1, vendor: 'test', validate } },
    new MsgpackValueCodec(),
  );
  t.is(await check.read('k', 1, undefined), 1);
  await t.throwsAsync(async () => check.written('k', 0), { message: /too small/ });
});

test('values from another VM context are compared by content', (t) => {
  const foreign: unknown = runInNewContext('({ map: new Map([[1, new Set([2])]]) })');
  const diff = new ValueDiff(new MsgpackValueCodec());
  t.deepEqual(diff.differences(foreign, { map: new Map([[1, new Set([2])]]) }), []);
  t.like(diff.differences(foreign, { map: new Map([[1, new Set([3])]]) }), [{ path: ['map', 1] }]);
});

test('an error from another VM context is reported by its message', (t) => {
  t.is(messageOf(runInNewContext('new TypeError("wrong")')), 'wrong');
});
