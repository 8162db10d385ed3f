import test from 'ava';
import { LARGE_IN_FLIGHT_BYTES, VALUE_BYTES_MAX } from '../../../src/core/defaults.js';
import type { MutateRequest, Reply, Request } from '../../../src/core/requests/request.js';
import { RateLimitedKv } from '../../../src/node/admission/client-admission.js';
import { FakeClock } from '../../client/fake-clock.js';
import { mutated } from '../../client/fake-cluster.js';
import { putOperation } from '../../core/register/operations.js';

function put(value: string, timeoutMs: number): MutateRequest {
  return { kind: 'mutate', key: 'k', operation: putOperation(1, value), level: null, idempotencyKey: null, timeoutMs };
}

const LARGE = 'x'.repeat(VALUE_BYTES_MAX);
const EACH_MS = 100;

/** A stub node that serves requests sequentially, taking {@link EACH_MS} for each. */
function busyNode(): { clock: FakeClock; kv: RateLimitedKv; ask: (request: Request) => Reply[] } {
  const clock = new FakeClock();
  let freeMs = 0;
  const node = {
    execute(request: Request, done: (reply: Reply) => void): void {
      freeMs = Math.max(freeMs, clock.nowMs) + EACH_MS;
      clock.setTimer(freeMs - clock.nowMs, () => done(mutated(request)));
    },
  };
  const kv = new RateLimitedKv(node, clock);
  const ask = (request: Request): Reply[] => {
    const replies: Reply[] = [];
    kv.execute(request, (reply) => replies.push(reply));
    return replies;
  };
  return { clock, kv, ask };
}

test('a node immediately sheds only the large writes that would miss their deadline', async (t) => {
  const { clock, ask } = busyNode();
  const atOnce = 4 * (LARGE_IN_FLIGHT_BYTES / VALUE_BYTES_MAX);
  const first = Array.from({ length: atOnce }, () => ask(put(LARGE, 30_000)));
  await clock.pass((atOnce / 2) * EACH_MS);
  const left = atOnce / 2;

  const [late] = ask(put(LARGE, left * EACH_MS));
  t.like(late, { kind: 'error', error: { code: 'OVERLOADED', definite: true, retryable: true } });
  const inTime = ask(put(LARGE, 4 * (left + 1) * EACH_MS));
  const small = ask(put('small', left * EACH_MS));
  t.deepEqual([inTime, small], [[], []], 'begun');

  await clock.pass(30_000);
  t.deepEqual(
    [...first, inTime, small].map(([reply]) => reply?.kind),
    Array(atOnce + 2).fill('mutated'),
  );
  const later = ask(put(LARGE, 2 * EACH_MS));
  await clock.pass(EACH_MS);
  t.is(later[0]?.kind, 'mutated', 'the throughput estimate is reset when the load ends');
});
