/** Compares the checkers with the exhaustive search on small histories that have increments and unknown outcomes. */
import test from 'ava';
import { check, renderVerdicts } from '../../../chaos/check.js';
import { describe, pairOperations, withoutWeakVersion, type Operation } from '../../../chaos/checkers/operation.js';
import type { HistoryEvent } from '../../../chaos/history.js';
import { fc } from '../../property-testing.js';
import { atomicHistory } from '../support/atomic-register.js';
import { bruteForce } from '../support/brute-force.js';
import { call, type Fields } from '../support/history-builders.js';
import { hasTornVersion, perturb, withInventedValue } from '../support/perturb.js';
import { Seeded } from '../support/seeded.js';

const seeds = fc.noBias(fc.noShrink(fc.integer({ min: 0, max: 0x7fff_ffff })));

/** Returns a history of the key `k0` in which some results may be wrong. */
function smallHistory(random: Seeded, versioned: boolean): HistoryEvent[] {
  let history = atomicHistory({
    seed: random.below(0x7fff_ffff),
    clients: 1 + random.below(3),
    operations: 2 + random.below(6),
    versioned,
    gets: 0.35,
    increments: random.unit() * 0.5,
    cas: random.unit() * 0.15,
    creates: 0.03,
    deletes: 0.06,
    unknown: random.unit() * 0.4,
    weak: random.unit() * 0.3,
    ...(random.chance(0.3) ? { expiring: 0.4 } : {}),
    reportsCurrentVersion: random.chance(0.5),
  });
  for (let changes = 1 + random.below(2); changes > 0; changes -= 1)
    history = random.chance(0.7) ? withInventedValue(history, random) : perturb(history, random);
  return history;
}

const integer = (random: Seeded): string => `(${random.below(4)})`;

/** The kinds of operation to add. */
const EXTRAS: Record<string, (random: Seeded, expect: string) => Fields> = {
  put: (random) => ({ kind: 'put', value: integer(random) }),
  'put with a TTL': (random) => ({ kind: 'put', value: integer(random), ttlMs: 1 }),
  'compare-and-set': (random, expect) => ({ kind: 'cas', value: integer(random), expect }),
  create: (random) => ({ kind: 'create', value: integer(random) }),
  delete: () => ({ kind: 'delete' }),
  increment: (random) => ({ kind: 'put', by: random.pick([-1, 1, 2]), ...(random.chance(0.3) ? { max: 2 } : {}) }),
  'increment without an amount': () => ({ kind: 'put' }),
  commit: (random) => ({ kind: 'commit', key: '', items: [{ key: 'k0', value: integer(random) }] }),
};

/**
 * The exhaustive search knows one key, on which a commit is a put. It is not told the versions that prove nothing:
 * those of weak writes, and those of tombstones if expiry may have written them.
 */
function hasOrder(history: readonly HistoryEvent[], versioned: boolean): boolean {
  const mayExpire = history.some(({ ttlMs }) => ttlMs !== undefined);
  const events = history.map((event): HistoryEvent => {
    if (event.kind === 'commit') return { ...event, ...event.items![0], kind: 'put' };
    return mayExpire && event.value === null ? { ...event, version: undefined } : event;
  });
  return bruteForce(pairOperations(events).map(withoutWeakVersion), versioned);
}

function isRefusedIncrement({ by, code }: Operation): boolean {
  return by !== undefined && code === 'CONDITION_FAILED';
}

function listing(history: readonly HistoryEvent[]): string {
  const lines = pairOperations(history).map(
    (one) => `${one.start}..${one.end} ${describe(one)} ttl ${one.ttlMs} existed ${one.existed}`,
  );
  return lines.join('\n');
}

/** Whether the two checkers that search for an order found one. The others also judge weaker results. */
function isOrdered(history: readonly HistoryEvent[]): boolean {
  return check(history).verdicts.every(({ checker, verdict }) => !checker.endsWith('izability') || verdict === 'valid');
}

test('one more operation with an unknown outcome makes a history valid only if the exhaustive search agrees', async (t) => {
  const seen = new Set<string>();
  const property = fc.property(seeds, (seed) => {
    const random = new Seeded(seed);
    const history = smallHistory(random, true);
    fc.pre(!hasTornVersion(history) && !hasOrder(history, true));
    const known = history.flatMap(({ type, version }) => (type === 'ok' ? (version ?? []) : []));
    for (const [name, extraOf] of Object.entries(EXTRAS)) {
      // The checkers do not infer an unrecorded sum from refusals with an amount. No single recorder writes both.
      if (name === 'increment without an amount' && pairOperations(history).some(isRefusedIncrement)) continue;
      const time = random.chance(0.7) ? 0 : random.pick(history).time;
      const extra = extraOf(random, random.pick(['absent', ...known]));
      const extended = [...call('extra', time, time, 'put', { key: 'k0', ...extra }, null), ...history];
      const expected = hasOrder(extended, true) ? 'valid' : 'invalid';
      seen.add(`${name}: ${expected}`);
      const isWrong = expected === 'valid' ? !isOrdered(extended) : check(extended).verdict !== 'invalid';
      if (isWrong) throw new Error(`should be ${expected}:\n${listing(extended)}`);
    }
  });
  await fc.assert(property, { numRuns: 150 });
  const verdicts = Object.keys(EXTRAS).flatMap((name) => [`${name}: invalid`, `${name}: valid`]);
  t.deepEqual([...seen].sort(), verdicts.sort(), 'each kind of operation must explain some histories, but not all');
});

test('both searches agree with the exhaustive search on increments, with and without versions', async (t) => {
  const seen = { valid: 0, invalid: 0 };
  const property = fc.property(seeds, fc.boolean(), (seed, versioned) => {
    const history = smallHistory(new Seeded(seed), versioned);
    fc.pre(!hasTornVersion(history));
    const expected = hasOrder(history, versioned) ? 'valid' : 'invalid';
    seen[expected] += 1;
    // A late commit explains nothing, but it hands the key to the serializability checker.
    const late = call('late', 1e9, 0, 'commit', { key: '', items: [{ key: 'k0', value: 'x' }] }, null);
    const variants = versioned ? [history, [...history, ...late]] : [history];
    if (variants.some((one) => isOrdered(one) !== (expected === 'valid')))
      throw new Error(`should be ${expected}:\n${listing(history)}`);
  });
  await fc.assert(property, { numRuns: 400 });
  t.log(seen);
  t.true(seen.valid > 40 && seen.invalid > 40);
});

for (const [name, amounts] of Object.entries({
  'growing totals': [{ by: 1 }, { by: 2 }, { by: 5 }],
  'a bounded stock': [-1, 1].map((by) => ({ by, min: 0, max: 4 })),
})) {
  test(`a long history of ${name} with many unknown increments is decided`, (t) => {
    const load = { seed: 1, clients: 4, operations: 300, gets: 0.25, increments: 0.75, unknown: 0.1, amounts };
    const history = atomicHistory(load);
    const result = check(history);
    t.is(result.verdict, 'valid', renderVerdicts(result));
    const at = history.findLastIndex(({ type, kind }) => type === 'ok' && kind === 'put');
    t.is(check(history.with(at, { ...history[at]!, value: '(-7)' })).verdict, 'invalid');
  });
}
