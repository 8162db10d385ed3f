import test from 'ava';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { SchemaCheck } from '../../../src/client/collections/schema-check.js';
import type { StandardSchema } from '../../../src/client/collections/standard-schema.js';
import { FulcrumError } from '../../../src/core/errors.js';

const codec = new MsgpackValueCodec();

interface User {
  readonly name: string;
  readonly age: number;
}

/** Also a compile-time check that each library's schemas are accepted and their output type is inferred. */
const libraries: Readonly<Record<string, StandardSchema<User, User>>> = {
  zod: z.object({ name: z.string(), age: z.number() }),
  valibot: v.object({ name: v.string(), age: v.number() }),
  arktype: type({ name: 'string', age: 'number' }),
};

for (const [library, schema] of Object.entries(libraries)) {
  test(`a schema of ${library} accepts valid values and reports the path and reason for invalid ones`, async (t) => {
    const check = new SchemaCheck(schema, codec);
    const ada = { name: 'Ada', age: 36 };
    t.deepEqual(await check.written('user/1', ada), { stored: ada, value: ada });
    t.deepEqual(await check.read('user/1', ada, 'v1'), ada);

    const unsent = t.throws(() => check.written('user/1', { name: 'Ada', age: 'old' }), { instanceOf: FulcrumError });
    t.like(unsent, { code: 'INVALID_ARGUMENT', definite: true, currentVersion: undefined });
    t.regex(unsent.message, /"user\/1" does not fit the schema: .*age.*Nothing was sent/);
    t.deepEqual(
      unsent.issues?.map(({ path }) => path),
      [['age']],
    );

    const unread = t.throws(() => check.read('user/1', { name: 'Ada' }, 'v1'), { instanceOf: FulcrumError });
    t.like(unread, { code: 'INVALID_ARGUMENT', currentVersion: 'v1' });
    t.regex(unread.message, /stored under "user\/1" does not fit the schema: .*age.*expect: "v1"/);
  });
}

test('schema defaults and stripped fields are applied at write time', async (t) => {
  let ids = 0;
  const schema = z.object({ id: z.number().default(() => (ids += 1)), mail: z.string().toLowerCase() });
  const check = new SchemaCheck(schema, codec);
  const { stored, value } = await check.written('k', { mail: 'Ada@Example.org', unknown: true });
  t.deepEqual(stored, { id: 1, mail: 'ada@example.org' });
  t.deepEqual(value, stored);
  t.deepEqual(await check.read('k', stored, 'v1'), stored);
});

test('a value that the schema transforms is stored in its input form', async (t) => {
  const schemas = [
    { schema: z.string().transform((text) => new Date(text)), given: '2026-01-31', value: new Date('2026-01-31') },
    { schema: z.number().transform((cents) => cents / 100), given: 500, value: 5 },
  ];
  for (const { schema, given, value } of schemas) {
    const check = new SchemaCheck<unknown>(schema, codec);
    t.deepEqual(await check.written('k', given), { stored: given, value });
    t.deepEqual(await check.read('k', given, 'v1'), value);
  }
});

test('a schema may be async, and one that throws causes INVALID_ARGUMENT with its reason', async (t) => {
  const known = z.string().refine(async (name) => Promise.resolve(name === 'ada'), 'nobody of that name');
  const check = new SchemaCheck(known, codec);
  t.like(await check.written('k', 'ada'), { stored: 'ada' });
  const unknown = await t.throwsAsync(async () => check.written('k', 'eve'), { instanceOf: FulcrumError });
  t.deepEqual(unknown.issues, [{ message: 'nobody of that name', path: [] }]);

  const cause = new Error('the list of names is away');
  for (const validate of [() => Promise.reject(cause), () => fail(cause)]) {
    const failing = new SchemaCheck({ '~standard': { version: 1, vendor: 'test', validate } }, codec);
    const failed = await t.throwsAsync(async () => failing.written('k', 'ada'), { instanceOf: FulcrumError });
    t.regex(failed.message, /the schema itself failed.*the list of names is away/);
    t.is(failed.cause, cause);
  }
});

test('a schema that is not a Standard Schema is refused synchronously', (t) => {
  for (const wrong of [null, {}, 'string', () => true]) {
    t.throws(() => new SchemaCheck(wrong as never, codec), { message: /must be a Standard Schema/ });
  }
});

function fail(cause: Error): never {
  throw cause;
}
