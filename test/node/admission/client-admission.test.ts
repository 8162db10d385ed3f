import test from 'ava';
import type { ClientLimit } from '../../../src/core/limits/token-bucket.js';
import { makeOperation } from '../../../src/core/register/operation.js';
import type { Request } from '../../../src/core/requests/request.js';
import { ClientAdmission } from '../../../src/node/admission/client-admission.js';
import { fc } from '../../property-testing.js';
import { transactionOf } from '../../../src/core/register/transaction.js';
import { slotRequest } from '../../adapters/wire/arbitrary-transactions.js';

const GET: Request = {
  kind: 'get',
  key: 'k',
  level: 'ONE',
  allowStale: false,
  known: undefined,
  after: undefined,
  timeoutMs: 1_000,
};

function put(bytes: number): Request {
  const mutation = { kind: 'put', value: new Uint8Array(bytes), encoding: 'bytes', ttlMs: 0, expect: null } as const;
  const id = { time: 1, node: 'client', incarnation: '00000000000000cc', sub: 0 };
  const operation = makeOperation(id, 'consensus', mutation);
  return { kind: 'mutate', key: 'k', level: 'ONE', idempotencyKey: null, timeoutMs: 1_000, operation };
}

test('each client has its own rate limit and receives an exact retry delay', (t) => {
  const admission = new ClientAdmission({ ratePerSecond: 10, burst: 2 });
  for (let i = 0; i < 2; i += 1) t.is(admission.refusal('a', GET, 1_000), undefined);
  const refused = admission.refusal('a', GET, 1_000)!;
  t.like(refused.error, { code: 'THROTTLED', definite: true, retryable: true, retryAfterMs: 100 });
  t.is(admission.refusal('b', GET, 1_000), undefined);
  t.truthy(admission.refusal('a', GET, 1_099));
  t.is(admission.refusal('a', GET, 1_100), undefined);
});

test('perByte charges for request size, and a request above the burst size is not retryable', (t) => {
  const admission = new ClientAdmission({ ratePerSecond: 10, burst: 100, perByte: 0.01 });
  t.is(admission.refusal('a', put(5_000), 0), undefined);
  const { error } = admission.refusal('a', put(5_000), 0)!;
  t.is(error.code, 'THROTTLED');
  t.is(error.retryAfterMs, 202, 'two requests cost 51.01 tokens each, and the bucket holds 100');
  t.like(admission.refusal('a', put(10_000), 1e9)!.error, { code: 'INVALID_ARGUMENT', retryable: false });
});

test('a full client table evicts idle clients and keeps busy ones', (t) => {
  const admission = new ClientAdmission({ ratePerSecond: 10, burst: 10 }, 3);
  for (const client of ['a', 'b', 'c']) admission.refusal(client, GET, 0);
  for (let i = 0; i < 10; i += 1) admission.refusal('a', GET, 1_000);
  t.is(admission.refusal('d', GET, 1_500), undefined);
  t.is(admission.clients, 2);
  t.is(admission.refusal('a', GET, 1_500), undefined);
});

/** Random request schedules with more clients than the table can hold. */
const asked = fc.array(
  fc.record({
    client: fc.integer({ min: 0, max: 8 }).map((number) => `client-${number}`),
    waitMs: fc.oneof(
      fc.constant(0),
      fc.double({ min: 0, max: 50, noNaN: true }),
      fc.double({ min: 0, max: 5_000, noNaN: true }),
    ),
    times: fc.integer({ min: 1, max: 12 }),
  }),
  { maxLength: 120 },
);
const limits = fc.record({
  ratePerSecond: fc.double({ min: 0.5, max: 200, noNaN: true }),
  burst: fc.integer({ min: 1, max: 20 }),
});

/** In any interval, a client may be admitted at most burst + rate × duration times. */
function isWithin(letIn: readonly number[], { ratePerSecond, burst }: Required<Omit<ClientLimit, 'perByte'>>): boolean {
  return letIn.every((fromMs, first) =>
    letIn.slice(first).every((toMs, more) => more + 1 <= burst + ((toMs - fromMs) / 1_000) * ratePerSecond + 1e-6),
  );
}

test('no client exceeds its rate limit and the client table stays bounded, for any number of clients', async (t) => {
  let remembered = 0;
  let forgotten = 0;
  const property = fc.property(limits, asked, (limit, asks) => {
    const admission = new ClientAdmission(limit, 4);
    const letIn = new Map<string, number[]>();
    let nowMs = 0;
    for (const { client, waitMs, times } of asks) {
      nowMs += waitMs;
      for (let i = 0; i < times; i += 1) {
        if (admission.refusal(client, GET, nowMs) !== undefined) continue;
        letIn.set(client, [...(letIn.get(client) ?? []), nowMs]);
      }
      remembered = Math.max(remembered, admission.clients);
    }
    if (letIn.size > 4) forgotten += 1;
    return [...letIn.values()].every((times) => isWithin(times, limit as Required<ClientLimit>));
  });
  await fc.assert(property, { numRuns: 300 });
  t.is(remembered, 4);
  t.true(forgotten > 10, 'more clients were admitted than the table holds');
});

test('a transaction costs a request per key, and may have more keys than the burst', (t) => {
  const admission = new ClientAdmission({ ratePerSecond: 100, burst: 5 });
  const items = Array.from({ length: 100 }, (_, at) => ({ key: `k${at}`, expect: null, write: null }));
  const request = slotRequest(transactionOf('snapshot', items));
  t.is(admission.refusal('a', request, 0), undefined);
  t.like(admission.refusal('a', GET, 0), { error: { code: 'THROTTLED', retryAfterMs: 960 } });
  t.is(admission.refusal('a', request, 960), undefined);
});
