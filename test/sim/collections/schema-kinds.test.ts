/** Schemas that reshape, generate or convert: each write does what was asked, or is refused. */
import { randomUUID } from 'node:crypto';
import test, { type ExecutionContext } from 'ava';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import type { Client, StandardSchema } from '../../../src/index.js';
import { fc } from '../../property-testing.js';
import { WatchedCluster } from '../watch/watched-cluster.js';
import type { Row } from './generated-schemas.js';

const simulated = test.macro(async (t, scenario: (t: ExecutionContext, db: Client) => Promise<void>) => {
  const cluster = new WatchedCluster(1);
  await cluster.settle(scenario(t, await cluster.connect()));
});

const rowsOf = (db: Client, schema: StandardSchema) => db.collection('c/', schema as StandardSchema<unknown, Row>);
const storedIn = async (db: Client, key = 'k') => (await db.get(`c/${key}`)).value;

class Money {
  constructor(readonly cents: number) {}
}
class Secret {
  readonly #text: string;
  constructor(text: string) {
    this.#text = text;
  }
  reveal() {
    return this.#text;
  }
}

const toDate = (given: string | number) => new Date(given);
const id = z.string().default(() => randomUUID());
const title = z.string();
const Priced = z.object({ title, price: z.number().transform((cents) => cents / 100) });
const Named = z
  .object({ title, nick: z.string().optional() })
  .transform(({ nick, ...rest }) => ({ ...rest, name: nick ?? 'anonymous' }));
const V2 = z.object({ first: z.string().trim(), last: z.string() });
const V1 = z
  .object({ full: z.string() })
  .transform(({ full }) => ({ first: full.split(' ')[0], last: full.split(' ')[1] }));
const List = z.object({ items: z.array(z.object({ text: z.string(), done: z.boolean() })) });
const todo = (text: string, extra?: number, done = false) => ({ text, done, ...(extra && { extra }) });
const TODOS = { items: [todo('a', 1), todo('b', 2), todo('c', 3)] };
const mapItems = (change: (item: Row) => Row) => (row: Row) => ({ items: row.items!.map(change) });

const UNSTORABLE: Record<string, [StandardSchema, unknown, RegExp]> = {
  'an instance of a class': [
    z.object({ a: z.instanceof(Money) }),
    { a: new Money(1) },
    /refuse it when it is read \(a: /,
  ],
  'a URL': [v.object({ a: v.instance(URL) }), { a: new URL('http://a') }, /refuse it when it is read/],
  'an instance that arktype passes on': [type({ a: type.instanceOf(Money) }), { a: new Money(1) }, /refuse it when/],
  'a converted random default': [z.object({ a: id.transform((text) => `id-${text}`) }), {}, /"a" could differ/],
  'the time of each read': [z.object({}).transform(() => ({ at: Date.now() })), {}, /"at" could differ/],
  'a renamed default time': [
    z.object({ created_at: z.date().default(() => new Date()) }).transform((row) => ({ at: row.created_at })),
    {},
    /"at" could differ/,
  ],
  "today's date, parsed": [
    v.object({
      on: v.pipe(
        v.optional(v.string(), () => new Date().toISOString().slice(0, 10)),
        v.transform<string, Date>(toDate),
      ),
    }),
    {},
    /"on" could differ/,
  ],
};

for (const [name, [schema, value, message]] of Object.entries(UNSTORABLE)) {
  test(`a put is refused for ${name}`, simulated, async (t, db) => {
    const rows = rowsOf(db, schema);
    for (let attempt = 0; attempt < 3; attempt += 1)
      await t.throwsAsync(rows.put('k', value), { code: 'INVALID_ARGUMENT', message });
    t.is(await storedIn(db), undefined);
  });
}

/** The schema, the value of a put, and the value that is stored. A generated `id` must be stored as well. */
const PUTS: Record<string, [StandardSchema, unknown, unknown]> = {
  'renamed fields': [Named, { title: 't', nick: 'n', card: 1 }, { title: 't', name: 'n', nick: 'n' }],
  'a union with a conversion': [
    z.union([z.object({ id, a: z.string().trim(), due: z.string().transform(toDate) }), z.object({ b: z.number() })]),
    { a: ' a ', due: '2027', card: 1 },
    { a: 'a', due: '2027' },
  ],
  'a strict object with a new shape': [
    z.strictObject({ at: z.string() }).transform(({ at }) => ({ date: toDate(at) })),
    { at: '2027' },
    { at: '2027' },
  ],
  'an output with private state': [
    z.object({ id, s: z.string().transform((s) => new Secret(s)) }),
    { s: 'x' },
    { s: 'x' },
  ],
  'an output with a function': [z.object({ id }).transform((row) => ({ ...row, show: () => row.id })), {}, {}],
  'an instance as the output': [
    z.object({ id }).transform((row) => Object.assign(new Money(1), row)),
    {},
    { cents: 1 },
  ],
  'an output that contains itself': [
    z.object({ a: z.number() }).transform((row: Row) => Object.assign(row, { left: row, right: row })),
    { a: 1 },
    { a: 1 },
  ],
  'a Map of objects': [
    z.map(z.string(), Priced),
    new Map([['a', { title: 't', price: 5, card: 1 }]]),
    new Map([['a', { title: 't', price: 5 }]]),
  ],
};

for (const [name, [schema, value, expected]] of Object.entries(PUTS)) {
  test(`a put stores defaults and no unknown fields for ${name}`, simulated, async (t, db) => {
    const rows = rowsOf(db, schema);
    await rows.put('k', value);
    const [stored, { value: read }] = [await storedIn(db), await rows.get('k')];
    t.deepEqual(stored, read!['id'] === undefined ? expected : { ...(expected as Row), id: read!['id'] });
  });
}

/** The schema, the stored value, the change, and the new stored value or the refusal. */
const UPDATES: Record<string, [StandardSchema, unknown, (row: Row) => unknown, unknown]> = {
  'sets a converted field to an input of another type': [
    z.object({ due: z.string().transform(toDate) }),
    { due: '2027', extra: 1 },
    () => ({ due: '2028' }),
    { due: '2028', extra: 1 },
  ],
  'adds to a converted number': [
    Priced,
    { title: 't', price: 1999 },
    (row) => ({ ...row, price: Number(row['price']) + 1 }),
    /"price" to another value of the same type/,
  ],
  'adds to a converted integer': [
    z.int().transform((cents) => cents / 100),
    1900,
    (euros) => Number(euros) + 1,
    /the value to another/,
  ],
  'converts a number back': [
    Priced,
    { title: 't', price: 1999 },
    () => ({ title: 'u', price: 1999 }),
    { title: 'u', price: 1999 },
  ],
  'leaves a value that the schema replaces': [
    z.object({ title, plan: z.enum(['free', 'paid']).catch('free') }),
    { title: 't', plan: 'enterprise' },
    (row) => ({ ...row, title: 'u' }),
    { title: 'u', plan: 'enterprise' },
  ],
  'removes an optional field': [z.object({ a: z.number().optional() }), { a: 1, extra: 2 }, () => ({}), { extra: 2 }],
  'changes the input of a computed field': [
    z.object({ n: z.number() }).transform(({ n }) => ({ n, twice: 2 * n })),
    { n: 1, twice: 2, extra: 1 },
    (row) => ({ ...row, n: 2 }),
    { n: 2, twice: 4, extra: 1 },
  ],
  'leaves a renamed field': [
    Named,
    { title: 't', nick: 'n', extra: 1 },
    (row) => ({ ...row, title: 'u' }),
    { title: 'u', name: 'n', nick: 'n', extra: 1 },
  ],
  'sets a renamed field by its new name': [
    Named,
    { title: 't', nick: 'n' },
    (row) => ({ ...row, name: 'm' }),
    /computes the field "name"/,
  ],
  'sets a renamed field by its old name': [
    Named,
    { title: 't', nick: 'n' },
    (row) => ({ ...row, nick: 'm' }),
    { title: 't', name: 'm', nick: 'm' },
  ],
  'leaves a renamed field out': [
    Named,
    { title: 't', nick: 'n' },
    () => ({ title: 't' }),
    { title: 't', name: 'anonymous' },
  ],
  'migrates a value': [
    z.union([V1, V2]),
    { full: 'Ada L' },
    (row) => ({ ...row, first: ' Eve ' }),
    { first: 'Eve', last: 'L' },
  ],
  'leaves a conversion inside a union': [
    z.union([
      z.object({ title, due: z.string().transform(toDate) }),
      z.object({ b: z.number() }),
      z.object({ c: z.number() }),
    ]),
    { title: 't', due: '2027', extra: 1 },
    (row) => ({ ...row, title: 'u' }),
    { title: 'u', due: '2027', extra: 1 },
  ],
  'changes private state': [
    z.object({ s: z.string().transform((s) => new Secret(s)) }),
    { s: 'x' },
    () => ({ s: new Secret('y') }),
    /does not fit/,
  ],
  'changes items without an id': [
    List,
    TODOS,
    mapItems((item) => ({ ...item, done: true })),
    { items: TODOS.items.map((item) => ({ ...item, done: true })) },
  ],
  'drops the first item and appends one': [
    List,
    TODOS,
    (row) => ({ items: [...row.items!.slice(1), todo('d')] }),
    { items: [todo('b', 2), todo('c', 3), todo('d')] },
  ],
  'changes the field that identifies an item': [
    List,
    TODOS,
    mapItems((item) => (item['text'] === 'b' ? todo('x') : item)),
    /cannot be matched/,
  ],
  'changes items that have no unknown fields': [
    List,
    { items: [todo('a'), todo('b')] },
    () => ({ items: [todo('x')] }),
    { items: [todo('x')] },
  ],
  'appends to a list that the schema sorts': [
    z.object({ items: List.shape.items.transform((items) => items.toSorted((a, b) => a.text.localeCompare(b.text))) }),
    { items: [todo('b', 2), todo('c', 3)] },
    (row) => ({ items: [...row.items!, todo('a')] }),
    { items: [todo('a'), todo('b', 2), todo('c', 3)] },
  ],
  'appends to a list that the schema filters': [
    z.array(z.unknown()).transform((items) => items.filter((item) => typeof item === 'string')),
    ['a', 1],
    () => ['a', 'b'],
    /cannot be matched/,
  ],
};

for (const [name, [schema, before, change, expected]] of Object.entries(UPDATES)) {
  test(`an update that ${name}`, simulated, async (t, db) => {
    await db.put('c/k', before);
    const updated = rowsOf(db, schema).update('k', (row) => change(row!));
    if (expected instanceof RegExp) await t.throwsAsync(updated, { code: 'INVALID_ARGUMENT', message: expected });
    else t.deepEqual((await updated).value, (await rowsOf(db, schema).get('k')).value);
    t.deepEqual(await storedIn(db), expected instanceof RegExp ? before : expected);
  });
}

test(
  'an input without its defaults reads as before, and an update stores the defaults it saw',
  simulated,
  async (t, db) => {
    const rows = rowsOf(db, Priced.extend({ id }));
    await db.put('c/k', { title: 't', price: 1999 });
    t.like((await rows.get('k')).value, { title: 't', price: 19.99 });
    let seen: Row = {};
    await rows.update('k', (row) => (seen = row!));
    t.deepEqual(await storedIn(db), { title: 't', price: 1999, id: seen['id'] });
  },
);

test(
  'a put of an object that was read converts nothing twice, and replaces the whole value',
  simulated,
  async (t, db) => {
    const rows = rowsOf(db, Priced);
    await db.put('c/k', { title: 't', price: 1999, extra: 1 });
    const { value } = await rows.get('k');
    value!.title = 'u';
    await rows.put('copy', value);
    t.deepEqual(await storedIn(db, 'copy'), { title: 'u', price: 1999 });
  },
);

test('in a transaction, a put after a delete replaces the whole value', simulated, async (t, db) => {
  await db.put('c/k', { title: 't', price: 1999, extra: 1 });
  await db.transaction(async (tx) => {
    const rows = tx.collection(rowsOf(db, Priced));
    await rows.get('k');
    rows.delete('k');
    rows.put('k', { title: 'u', price: 5 });
  });
  t.deepEqual(await storedIn(db), { title: 'u', price: 5 });
});

test('a schema that accepts everything stores any value as the client does', async (t) => {
  const cluster = new WatchedCluster(1);
  const db = await cluster.connect();
  const anything = fc.anything({
    withDate: true,
    withMap: true,
    withSet: true,
    withTypedArray: true,
    withBigInt: true,
    key: fc.constantFrom('a', 'id', 'constructor', 'toJSON'),
    maxDepth: 3,
  });
  const rows = rowsOf(db, z.object({ id, any: z.any() }));
  const check = async (first: unknown, second: unknown) => {
    await Promise.all([db.put('plain', [first, second]), rows.put('k', { any: first })]);
    const { value: plain } = await db.get<unknown[]>('plain');
    t.deepEqual((await rows.get('k')).value!['any'], plain![0]);
    await rows.update('k', (row) => ({ ...row, any: second }));
    t.deepEqual((await rows.get('k')).value!['any'], plain![1]);
  };
  await fc.assert(fc.property(anything, anything, (first, second) => cluster.settle(check(first, second))));
});

test('a delete in a transaction refuses a condition that it would not check', simulated, async (t, db) => {
  const [rows, options] = [rowsOf(db, Priced), { expect: 'absent' }];
  const refusal = { code: 'INVALID_ARGUMENT', message: /condition would not be checked/ };
  const remove = (target: { delete: (key: string) => unknown }) =>
    void Reflect.apply(target.delete, target, ['k', options]);
  t.throws(() => remove(db.atomic()), refusal);
  await t.throwsAsync(db.transaction(remove), refusal);
  await t.throwsAsync(
    db.transaction((tx) => remove(tx.collection(rows))),
    refusal,
  );
});

test('atomic() writes back a converted number that it has checked', simulated, async (t, db) => {
  const prices = db.collection('c/', Priced.shape.price);
  await prices.put('k', 1999);
  const read = await prices.get('k');
  await db.atomic().collection(prices).check('k', read).put('k', read.value!).commit();
  t.is(await storedIn(db), 1999);
});

test('a collection stores and changes a Temporal value', simulated, async (t, db) => {
  const { PlainDate } = Temporal;
  const rows = rowsOf(db, z.object({ id, on: z.instanceof(PlainDate) }));
  await rows.put('k', { on: new PlainDate(2027, 3, 1) });
  await rows.update('k', (row) => ({ ...row, on: new PlainDate(2027, 3, 2) }));
  t.is(JSON.stringify((await rows.get('k')).value!['on']), '"2027-03-02"');
});
