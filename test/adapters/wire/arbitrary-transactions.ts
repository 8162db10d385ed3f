/** Generators of transactions, their steps, intents and slots. */
import { makeIncrement } from '../../../src/core/register/counter.js';
import { KEEP_EXPIRY, makeOperation, type Mutation } from '../../../src/core/register/operation.js';
import type { State } from '../../../src/core/register/state.js';
import type { MutateRequest } from '../../../src/core/requests/request.js';
import type { Intent, Lock, Release } from '../../../src/core/register/intent.js';
import { SLOT_COUNT, slotKey, type Slot } from '../../../src/core/transaction/slot.js';
import { transactionOf } from '../../../src/core/register/transaction.js';
import { fc } from '../../property-testing.js';
import { incarnations, states, times, versions } from '../arbitrary-records.js';

const keys = fc.string({ unit: fc.constantFrom('a', 'b', '/', 'é', '\uFEFF', '𝄞'), minLength: 1, maxLength: 40 });
const checks = fc.oneof(fc.constantFrom(null, 'absent' as const), versions);
const holdMs = fc.nat(0xffff);
const value = {
  value: fc.uint8Array({ maxLength: 300 }),
  encoding: fc.constantFrom('bytes' as const, 'msgpack' as const),
};
const DELETION = { value: null, encoding: 'bytes' } as const;
const integers = fc.maxSafeInteger();
const additions = fc
  .tuple(integers, integers, integers)
  .map(([by, a, b]) => ({ kind: 'increment', by, min: Math.min(a, b), max: Math.max(a, b) }) as const);
const kept = fc.constant(KEEP_EXPIRY);
const itemWrites = fc.oneof(
  fc.constantFrom(null, { ...DELETION, ttlMs: 0 }),
  fc.record({ ...value, ttlMs: fc.oneof(fc.nat(), kept) }),
  fc.tuple(additions, fc.nat()).map(([addition, ttlMs]) => makeIncrement(addition.by, addition, ttlMs)),
);
const write = fc.oneof(fc.constantFrom(null, { ...DELETION, expiresAt: 0 }), fc.record({ ...value, expiresAt: times }));
const id = { time: times, incarnation: incarnations };
const attempt = fc.record({ ...id, slot: fc.nat(SLOT_COUNT - 1), generation: fc.nat() });

const transactions = fc
  .uniqueArray(fc.record({ key: keys, expect: checks, write: itemWrites }), { selector: ({ key }) => key })
  .chain((items) =>
    fc.constantFrom(
      transactionOf('commit', items),
      transactionOf('try', items),
      transactionOf(
        'validate',
        items.map((item) => ({ ...item, write: null })),
      ),
      transactionOf(
        'snapshot',
        items.map(({ key }) => ({ key, expect: null, write: null })),
      ),
      transactionOf('resolve', []),
    ),
  );
const locks = fc.record<Lock>({
  kind: fc.constant('lock'),
  attempt,
  holdMs,
  write: fc.oneof(
    write,
    fc.record({ ...value, expiresAt: kept }),
    fc.tuple(additions, times).map(([addition, expiresAt]) => ({ ...addition, expiresAt })),
  ),
  waits: fc.boolean(),
  expect: checks,
});
const releases = fc.record<Release>({
  kind: fc.constant('release'),
  attempt: fc.record(id),
  stamp: fc.option(versions),
  expect: fc.constant(null),
});

export const transactionals = fc.oneof(transactions, locks, releases);

const tentativePuts = fc
  .record({ ...value, expect: versions })
  .map((put): Mutation => ({ kind: 'put', ...put, ttlMs: 0, isTentative: true }));

export const transactionRequests = fc.oneof(transactions, locks, releases, tentativePuts).map(slotRequest);

export const lockedStates = fc
  .tuple(states, fc.record<Intent>({ attempt, holdMs, recoverAt: times, stamp: versions, write }))
  .map(([state, intent]): State => state.with({ intent }));

export const slots = fc.record<Slot>({
  generation: fc.nat(),
  commits: fc.array(
    fc.record({ attempt: fc.record(id), writes: fc.array(fc.record({ key: keys, stamp: versions })) }),
    { maxLength: 3 },
  ),
  mark: fc.option(
    fc.record({
      backup: keys,
      createdAt: times,
      changedAt: times,
      pauseMs: holdMs,
      sequence: fc.nat(),
      keys: fc.array(keys),
      taken: fc.array(keys),
    }),
  ),
});

export function slotRequest(mutation: Mutation): MutateRequest {
  const operation = makeOperation(
    { time: 7, node: 'n1', incarnation: '0123456789abcdef', sub: 0 },
    'consensus',
    mutation,
  );
  return { kind: 'mutate', key: slotKey(3), level: 'QUORUM', operation, idempotencyKey: null, timeoutMs: 1_000 };
}
