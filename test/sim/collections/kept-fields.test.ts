/** A collection keeps what a write does not change, for generated schemas of three libraries. */
import test from 'ava';
import type { Client, Collection } from '../../../src/index.js';
import { fc } from '../../property-testing.js';
import { WatchedCluster } from '../watch/watched-cluster.js';
import { inputs, LIBRARIES, schemaOf, shapes, type Row } from './generated-schemas.js';

type Change = (row: Row) => Row;

const WRITES: Record<string, (db: Client, rows: Collection<Row, Row>, change: Change) => Promise<unknown>> = {
  update: (_, rows, change) => rows.update('k', (row) => change(row!)),
  transaction: (db, rows, change) =>
    db.transaction(async (tx) => tx.collection(rows).put('k', change((await tx.collection(rows).get('k')).value!))),
  atomic: async (db, rows, change) => {
    const read = await rows.get('k');
    return db.atomic().collection(rows).check('k', read).put('k', change(read.value!)).commit();
  },
};

/** Applies `change` to every object of a row, innermost first. */
function everywhere(change: Change): Change {
  const apply: Change = (row) =>
    change({
      ...row,
      ...(row.child && { child: apply(row.child) }),
      ...(row.items && { items: row.items.map(apply) }),
    });
  return apply;
}

const withItems = (change: (items: Row[]) => Row[]): Change =>
  everywhere((row) => (row.items ? { ...row, items: change(row.items) } : row));
const retitle = everywhere((row) => ({ ...row, title: `${row.title}!` }));

/** Each change gives the same result on a read of the older schema, of the newer one, or on the stored value. */
const CHANGES: Record<string, Change> = {
  nothing: (row) => row,
  'a copy': everywhere((row) => row),
  'every title': retitle,
  'one title in place': (row) => {
    (row.items?.[0] ?? row).title = 'new';
    return row;
  },
  'reversed items': withItems((items) => items.toReversed()),
  'a removed item': withItems((items) => items.slice(1)),
  'moved and changed items': (row) => retitle(withItems((items) => items.slice(1).toReversed())(row)),
};

const cases = shapes().chain((shape) =>
  fc.record({
    shape: fc.constant(shape),
    input: inputs(shape),
    write: fc.constantFrom(...Object.keys(WRITES)),
    change: fc.constantFrom(...Object.keys(CHANGES)),
    isAsync: fc.boolean(),
  }),
);

const withoutExtra = everywhere(({ extra: _, ...row }) => row);

for (const library of LIBRARIES) {
  test(`with ${library}, a write changes only what its function changed`, async (t) => {
    const cluster = new WatchedCluster(1);
    const db = await cluster.connect();
    const stored = async () => (await db.get<Row>('c/k')).value!;
    const check = async ({
      shape,
      input,
      write,
      change,
      isAsync,
    }: typeof cases extends fc.Arbitrary<infer C> ? C : never) => {
      const [newer, older] = [true, false].map((isNewer) => {
        const { '~standard': standard } = schemaOf(library, shape, isNewer);
        const validate = isAsync ? async (value: unknown) => standard.validate(value) : standard.validate;
        return db.collection<Row, Row>('c/', { '~standard': { version: 1, vendor: library, validate } });
      });
      await older!.put('k', input);
      t.deepEqual(await stored(), withoutExtra(await stored()), "the caller's unknown fields are stripped");

      await newer!.put('k', input);
      const [before, read] = [await stored(), (await newer!.get('k')).value!];
      t.deepEqual((await newer!.get('k')).value, read, 'two reads are equal');
      await WRITES[write]!(db, older!, (row) => ({ ...CHANGES[change]!(row), extra: 'mine', unknown: 1 }));
      t.deepEqual(await stored(), CHANGES[change]!(before), `${write}: ${change}`);
      t.deepEqual((await newer!.get('k')).value, CHANGES[change]!(read));
    };
    await fc.assert(
      fc.property(cases, (given) => cluster.settle(check(given))),
      { numRuns: 40, endOnFailure: true },
    );
  });
}
