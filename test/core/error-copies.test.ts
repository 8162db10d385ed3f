/** Errors in a process that loads the SDK twice, as Next.js does. The query makes Node.js load a module again. */
import test from 'ava';
import * as own from '../../src/core/errors.js';
import { fc } from '../property-testing.js';

const other = (await import(new URL('../../src/core/errors.js?copy', import.meta.url).href)) as typeof own;

test('each copy takes the errors of the other for its own', async (t) => {
  t.not(other.FulcrumError, own.FulcrumError);
  const copies = fc.constantFrom(own, other);
  await fc.assert(
    fc.property(copies, copies, fc.constantFrom(...own.ERROR_CODES), (maker, user, code) => {
      const error = new maker.FulcrumError({
        ...maker.definiteError(code, maker.explain('A', 'B'), true),
        reason: 'starting',
      });
      t.true(error instanceof user.FulcrumError);
      t.deepEqual([user.refusalReason(error), user.causeTextOf(error)], ['starting', 'A']);
    }),
  );
});

test('no other value is a FulcrumError', async (t) => {
  const error = own.invalidArgument('A');
  const lookalikes = [error.toJSON(), structuredClone(error), Object.assign(new Error('A'), error), own.FulcrumError];
  await fc.assert(
    fc.property(fc.oneof(fc.anything(), fc.constantFrom<unknown>(...lookalikes)), (value) => {
      t.false(value instanceof own.FulcrumError);
    }),
  );
});

test('a subclass matches only its own instances, which are FulcrumErrors in every copy', (t) => {
  class Special extends own.FulcrumError {}
  const details = own.definiteError('TIMEOUT', 'A', true);
  t.true(new Special(details) instanceof Special);
  t.true(new Special(details) instanceof other.FulcrumError);
  for (const copy of [own, other]) t.false(new copy.FulcrumError(details) instanceof Special);
});
