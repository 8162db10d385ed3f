/** Generates one object schema in zod, valibot and arktype, with valid inputs. */
import { randomUUID } from 'node:crypto';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import type { StandardSchema } from '../../../src/index.js';
import { fc } from '../../property-testing.js';

export interface Row {
  [field: string]: unknown;
  title?: string;
  child?: Row;
  items?: Row[];
}
export const LIBRARIES = ['zod', 'valibot', 'arktype'] as const;
export type Library = (typeof LIBRARIES)[number];

const word = fc.stringMatching(/^[a-z]{1,6}$/);
const day = fc.integer({ min: 10, max: 28 }).map((n) => `2027-03-${n}`);
const [toDate, toEuros, toUrl] = [(s: string) => new Date(s), (n: number) => n / 100, (s: string) => new URL(s)];
const [now, split] = [() => new Date(), (s: string) => s.split(',')];

/** A field without `input` is a default that the caller leaves out. */
const FIELDS = {
  trimmed: {
    input: word.map((text) => ` ${text} `),
    zod: z.string().trim(),
    valibot: v.pipe(v.string(), v.trim()),
    arktype: 'string.trim',
  },
  due: {
    input: day,
    zod: z.string().transform(toDate),
    valibot: v.pipe(v.string(), v.transform(toDate)),
    arktype: type('string').pipe(toDate),
  },
  price: {
    input: fc.constantFrom(0, 100, 1999, 10_000),
    zod: z.number().transform(toEuros),
    valibot: v.pipe(v.number(), v.transform(toEuros)),
    arktype: type('number').pipe(toEuros),
  },
  link: {
    input: word.map((host) => `https://${host}.example`),
    zod: z.string().transform(toUrl),
    valibot: v.pipe(v.string(), v.transform(toUrl)),
    arktype: type('string').pipe(toUrl),
  },
  tags: {
    input: fc.array(word).map(String),
    zod: z.string().transform(split),
    valibot: v.pipe(v.string(), v.transform(split)),
    arktype: type('string').pipe(split),
  },
  bytes: {
    input: fc.uint8Array({ maxLength: 3 }),
    zod: z.instanceof(Uint8Array),
    valibot: v.instance(Uint8Array),
    arktype: type.instanceOf(Uint8Array),
  },
  token: {
    zod: z.string().default(() => randomUUID()),
    valibot: v.optional(v.string(), () => randomUUID()),
    arktype: ['string', '=', () => randomUUID()],
  },
  created: { zod: z.date().default(now), valibot: v.optional(v.date(), now), arktype: ['Date', '=', now] },
  labels: {
    zod: z.string().default('a,b').transform(split),
    valibot: v.pipe(v.optional(v.string(), 'a,b'), v.transform(split)),
    arktype: [type('string').pipe(split), '=', 'a,b'],
  },
};

/** Every object also has the text fields `id` and `title`. */
export interface Shape {
  readonly fields: readonly (keyof typeof FIELDS)[];
  readonly child?: Shape | undefined;
  readonly items?: Shape | undefined;
}

export function shapes(depth = 2): fc.Arbitrary<Shape> {
  const inner = depth === 0 ? fc.constant(undefined) : fc.option(shapes(depth - 1), { nil: undefined, freq: 3 });
  return fc.record({ fields: fc.subarray(Object.keys(FIELDS) as (keyof typeof FIELDS)[]), child: inner, items: inner });
}

/** Every object has the field `extra`, which only the newer schema knows. */
export function inputs({ fields, child, items }: Shape): fc.Arbitrary<Row> {
  const model: Record<string, fc.Arbitrary<unknown>> = { id: fc.uuid(), title: word, extra: fc.uuid() };
  for (const name of fields) if ('input' in FIELDS[name]) model[name] = FIELDS[name].input as fc.Arbitrary<unknown>;
  if (child) model['child'] = inputs(child);
  if (items) model['items'] = fc.uniqueArray(inputs(items), { maxLength: 3, selector: (item) => item['id'] });
  return fc.record(model, { noNullPrototype: true });
}

const BUILDERS = {
  zod: {
    text: z.string(),
    object: (fields: object) => z.object(fields as z.ZodRawShape),
    array: (item: unknown) => z.array(item as z.ZodType),
  },
  valibot: {
    text: v.string(),
    object: (fields: object) => v.object(fields as v.ObjectEntries),
    array: (item: unknown) => v.array(item as v.GenericSchema),
  },
  arktype: {
    text: 'string',
    object: (fields: object) => type.raw({ '+': 'delete', ...fields }),
    array: (item: unknown) => type.raw(item).array(),
  },
};

export function schemaOf(library: Library, shape: Shape, isNewer: boolean): StandardSchema<Row, Row> {
  const { text, object, array } = BUILDERS[library];
  const fields: Record<string, unknown> = { id: text, title: text, ...(isNewer && { extra: text }) };
  for (const name of shape.fields) fields[name] = FIELDS[name][library];
  if (shape.child) fields['child'] = schemaOf(library, shape.child, isNewer);
  if (shape.items) fields['items'] = array(schemaOf(library, shape.items, isNewer));
  return object(fields) as StandardSchema<Row, Row>;
}
