import test from 'ava';
import { hasUnassignedId } from '../../src/core/register/assigned-id.js';
import { makeOperation, type Operation } from '../../src/core/register/operation.js';
import { executeNewWrite, type MintId } from '../../src/core/requests/new-write.js';
import { overloaded, tooOld } from '../../src/core/requests/refusals.js';

const NOW = 1_700_000_000_000_000;
const mint: MintId = (_, above = 0) => ({
  time: Math.max(NOW, above + 1),
  node: 'n1',
  incarnation: '00000000000000aa',
  sub: 0,
});

/** Returns the operations that a delete at ONE sends while its key reports these floors. */
function operationsSent(floors: readonly number[]): Operation[] {
  const sent: Operation[] = [];
  const operation = makeOperation(mint('key'), 'lww', { kind: 'delete', expect: null });
  executeNewWrite(
    {
      mint,
      clock: { monotonicMs: () => 0 },
      execute: (request, done) => {
        const floor = floors[sent.push(request.operation) - 1];
        done(floor === undefined ? overloaded('the test has ended') : tooOld(floor));
      },
    },
    { kind: 'mutate', key: 'key', level: 'ONE', operation, idempotencyKey: null, timeoutMs: 1_000 },
    () => undefined,
  );
  return sent;
}

test('a write restarts above its key’s floor, by consensus if that floor is ahead of the clocks', (t) => {
  t.like(operationsSent([NOW + 1_000])[1], { form: 'lww', id: { time: NOW + 1_001 } });
  const floor = NOW + 3_600_000_000;
  const [, second, third] = operationsSent([floor, floor + 100]);
  t.like(second, { form: 'consensus', id: { time: floor + 1 } });
  t.true(hasUnassignedId(third!));
});
