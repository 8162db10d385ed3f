import test from 'ava';
import { LEVELS } from '../../src/core/level.js';
import { GUARANTEES, OPERATION_KINDS, ReceiptShapeCache, type ReceiptFacts } from '../../src/core/receipt.js';
import { fc } from '../property-testing.js';

const replicas = Array.from({ length: 9 }, (_, index) => `n${index + 1}`);
const mask = fc.integer({ min: 0, max: 2 ** replicas.length - 1 });
const copies = fc.integer({ min: 0, max: replicas.length });

const anyFacts: fc.Arbitrary<ReceiptFacts> = fc.record({
  operation: fc.constantFrom(...OPERATION_KINDS),
  level: fc.constantFrom(...LEVELS),
  guarantee: fc.constantFrom(...GUARANTEES),
  required: copies,
  answered: mask,
  unreachable: mask,
  durableCopies: copies,
  rounds: fc.integer({ min: 0, max: 31 }),
  hinted: copies,
  degraded: fc.boolean(),
  replayed: fc.boolean(),
  superseded: fc.boolean(),
  afterLatencyWrite: fc.boolean(),
  decided: fc.boolean(),
});

const namesOf = (bits: number): string[] => replicas.filter((_, index) => (bits & (2 ** index)) !== 0);

function expected(facts: ReceiptFacts): object {
  const { answered, unreachable, decided, ...told } = facts;
  return {
    ...told,
    policy: 'PA/EC',
    coordinator: 'n1',
    acks: namesOf(answered).length,
    replicas: namesOf(answered),
    missing: namesOf(unreachable & ~answered),
    degraded: told.degraded === true && namesOf(answered).length < told.required,
  };
}

test('the receipt cache returns fields that match its inputs, whatever it already holds', async (t) => {
  const shapes = new ReceiptShapeCache('PA/EC', 'n1');
  await fc.assert(
    fc.property(anyFacts, (facts) => {
      t.deepEqual({ ...shapes.of(replicas, facts) }, expected(facts));
    }),
    { numRuns: 2_000 },
  );
});

test('inputs that differ in one field never share a receipt cache entry', async (t) => {
  const shapes = new ReceiptShapeCache('PA/EC', 'n1');
  await fc.assert(
    fc.property(anyFacts, anyFacts, (facts, other) => {
      for (const field of Object.keys(facts) as (keyof ReceiptFacts)[]) {
        const changed = { ...facts, [field]: other[field] };
        t.deepEqual({ ...shapes.of(replicas, facts) }, expected(facts));
        t.deepEqual({ ...shapes.of(replicas, changed) }, expected(changed), field);
      }
    }),
    { numRuns: 300 },
  );
});

test('equal inputs share one frozen receipt cache entry', async (t) => {
  const shapes = new ReceiptShapeCache('PC/EC', 'n2');
  await fc.assert(
    fc.property(anyFacts, (facts) => {
      t.is(shapes.of(replicas, facts), shapes.of(replicas, { ...facts }));
      t.true(Object.isFrozen(shapes.of(replicas, facts)));
    }),
  );
});

test('the receipt cache has separate entries for each replica list', (t) => {
  const shapes = new ReceiptShapeCache('PC/EC', 'n2');
  const facts = {
    operation: 'put',
    level: 'QUORUM',
    guarantee: 'linearizable',
    required: 2,
    answered: 0b011,
    unreachable: 0b100,
    durableCopies: 2,
    rounds: 1,
  } as const;
  t.like(shapes.of(['a', 'b', 'c'], facts), { replicas: ['a', 'b'], missing: ['c'], coordinator: 'n2' });
  t.like(shapes.of(['c', 'a', 'b'], facts), { replicas: ['c', 'a'], missing: ['b'], policy: 'PC/EC' });
});

test('a request is not degraded if enough replicas reply after all', (t) => {
  const shapes = new ReceiptShapeCache('PA/EC', 'n1');
  const facts: ReceiptFacts = {
    operation: 'put',
    level: 'ALL',
    guarantee: 'linearizable',
    required: 3,
    answered: 0b011,
    unreachable: 0b100,
    durableCopies: 2,
    rounds: 1,
    degraded: true,
  };
  const three = replicas.slice(0, 3);
  t.like(shapes.of(three, facts), { degraded: true, acks: 2, missing: ['n3'] });
  t.like(shapes.of(three, { ...facts, answered: 0b111 }), { degraded: false, acks: 3, missing: [] });
});

test('optional receipt fields default to 0 or false', (t) => {
  const shape = new ReceiptShapeCache('PC/EC', 'n1').of(['n1'], {
    operation: 'get',
    level: 'ONE',
    guarantee: 'eventual',
    required: 1,
    answered: 1,
    unreachable: 0,
    durableCopies: 1,
    rounds: 0,
  });
  t.like(shape, { hinted: 0, degraded: false, replayed: false, superseded: false });
});

test('after a switch to a latency-first (EL) policy, only writes that require consensus are linearizable', (t) => {
  const shapes = new ReceiptShapeCache('PC/EC', 'n1');
  const facts: ReceiptFacts = {
    operation: 'put',
    level: 'QUORUM',
    guarantee: 'linearizable',
    required: 2,
    answered: 3,
    unreachable: 0,
    durableCopies: 2,
    rounds: 1,
  };
  const claims = (): string[] => [facts, { ...facts, decided: true }].map((one) => shapes.of(replicas, one).guarantee);
  t.deepEqual(claims(), ['linearizable', 'linearizable']);
  shapes.use('PC/EL', true);
  t.deepEqual(claims(), ['quorum', 'linearizable']);
  shapes.use('PC/EC', false);
  t.deepEqual(claims(), ['quorum', 'quorum']);
});
