/** An indexed collection, and a check of its indexes against its values that shares no code with them. */
import assert from 'node:assert/strict';
import { z } from 'zod';
import type { Client } from '../../../src/client/client.js';
import { FulcrumError } from '../../../src/core/errors.js';

export const EMAILS = ['a', 'b', 'c', 'ab', 'a\0', ''];
export const CITIES = ['x', 'y', 'xy'];
export const Person = z.object({
  email: z.string().optional(),
  city: z.string().optional(),
  age: z.number().optional(),
  note: z.unknown().optional(),
});
export type Person = z.infer<typeof Person>;
const INDEXES = { email: { unique: true }, place: { fields: ['city', 'age'] } } as const;

export const peopleOf = (db: Client, prefix = 'person/') => db.collection(prefix, Person, { indexes: INDEXES });
export type People = ReturnType<typeof peopleOf>;

export function isDuplicate(error: unknown): boolean {
  return error instanceof FulcrumError && error.code === 'CONDITION_FAILED' && error.index === 'email';
}

export async function valuesOf(people: People): Promise<Map<string, Person>> {
  return new Map(await Array.fromAsync(people.scan(), ({ key, value }) => [key, value] as const));
}

/** Checks every look-up, and that no entry is left over. Entries of expired values must have expired too. */
export async function checkIndexes(db: Client, people: People): Promise<void> {
  const values = [...(await valuesOf(people))];
  for (const email of EMAILS) {
    const holders = values.filter(([, person]) => person.email === email);
    const found = await people.index('email').get(email);
    assert.deepEqual(found === undefined ? [] : [[found.key, found.value]], holders);
  }
  for (const city of CITIES) {
    const expected = values
      .filter(([, person]) => person.city === city)
      .sort(([, a], [, b]) => (a.age ?? -1e9) - (b.age ?? -1e9));
    const found = await Array.fromAsync(people.index('place').scan({ equals: city }), ({ key, value }) => [key, value]);
    assert.deepEqual(found, expected);
  }
  const entries = values.flatMap(([, { email, city }]) => [email, city]).filter((field) => field !== undefined);
  const catalogs = Number((await db.get(`${people.prefix}\u{10FFFF}index/`)).found);
  assert.equal(await db.count({ prefix: people.prefix }), values.length + entries.length + catalogs);
  assert.equal(await people.count(), values.length);
}
