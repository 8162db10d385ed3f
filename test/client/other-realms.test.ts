import { runInNewContext } from 'node:vm';
import test from 'ava';
import { isSameValue } from '../../src/client/collections/same-value.js';
import { SchemaCheck } from '../../src/client/collections/schema-check.js';
import { messageOf } from '../../src/core/errors.js';

test('a schema that returns a promise from another VM context is awaited', async (t) => {
  const validate = runInNewContext(
    'async (value) => value > 0 ? { value } : { issues: [{ message: "too small" }] }',
  ) as () => Promise<{ value: number }>;
  const check = new SchemaCheck<number>({ '~standard': { version: 1, vendor: 'test', validate } });
  t.is(await check.read('k', 1, undefined), 1);
  await t.throwsAsync(async () => check.written('k', 0), { message: /too small/ });
});

test('values from another VM context are compared by content', (t) => {
  const foreign: unknown = runInNewContext('({ map: new Map([[1, new Set([2])]]) })');
  t.true(isSameValue(foreign, { map: new Map([[1, new Set([2])]]) }));
  t.false(isSameValue(foreign, { map: new Map([[1, new Set([3])]]) }));
});

test('an error from another VM context is reported by its message', (t) => {
  t.is(messageOf(runInNewContext('new TypeError("wrong")')), 'wrong');
});
