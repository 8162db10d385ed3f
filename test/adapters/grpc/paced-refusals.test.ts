import test from 'ava';
import { withPacedRefusals } from '../../../src/adapters/grpc/unary/paced-refusals.js';
import { queuedTooLong } from '../../../src/core/requests/refusals.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import type { Caller } from '../../../src/ports/kv.js';
import { FakeClock } from '../../client/fake-clock.js';

test('refusals are sent a few per event loop iteration, and other replies at once', async (t) => {
  const [clock, sent] = [new FakeClock(), [] as number[]];
  const replies = [...Array.from({ length: 100 }, () => queuedTooLong(1)), { kind: 'value' } as Reply];
  const kv = withPacedRefusals({ execute: (_, done) => done(replies.shift()!) }, clock);
  for (let call = 0; call <= 100; call += 1) kv.execute({} as Request, () => void sent.push(call), {} as Caller);
  t.deepEqual(sent, [100]);
  clock.defer(() => t.is(sent.length, 17));
  await clock.turn();
  t.deepEqual(sent, [100, ...Array(100).keys()]);
});
