/** Transactions that increment or keep an expiry, under faults and upgrades (docs/protocol.md rules T1 and 26c). */
import test from 'ava';
import { check, renderVerdicts } from '../../../chaos/check.js';
import { parseHistory, serializeHistory, type HistoryEvent } from '../../../chaos/history.js';
import { recordHistory } from '../../../chaos/record-history.js';
import { makeIncrement } from '../../../src/core/register/counter.js';
import { hasComputedWrite, makeOperation } from '../../../src/core/register/operation.js';
import type { Client, Transaction } from '../../../src/index.js';
import { valuesOf } from '../../integration/calls/transaction-cases.js';
import { NULL_OBSERVER, type Observer } from '../checkers/observer.js';
import { planOfScenario } from '../scenarios/scenario-plan.js';
import { NODES, scenario, upTo } from './contention-setup.js';
import { SdkSimulation } from './sdk-simulation.js';

const UNSUPPORTED = { code: 'UNAVAILABLE', message: /0\.4\.0.*finish the upgrade/ };

scenario(
  'a refusal has the code of a plain increment, its key and its reason, also in a replay',
  async (t, simulation) => {
    const db = await simulation.connect();
    for (const [start, incrementFailure, code] of [
      [-5, 'below-min', 'CONDITION_FAILED'],
      [5, 'above-max', 'CONDITION_FAILED'],
      ['text', 'not-integer', 'INVALID_ARGUMENT'],
      [Number.MAX_SAFE_INTEGER, 'overflow', 'INVALID_ARGUMENT'],
    ] as const) {
      const [bounds, expected] = [
        { min: 0, max: 5 },
        { code, key: 'n', incrementFailure, definite: true },
      ];
      const atomic = () => db.atomic().put('a', 1).increment('n', 1, bounds);
      await db.put('n', start);
      t.like(await t.throwsAsync(db.increment('n', 1, bounds)), expected);
      const unchecked = await t.throwsAsync(atomic().check('n', 'absent').commit());
      t.like(unchecked, { code: 'CONDITION_FAILED', key: 'n', incrementFailure: undefined });
      t.like(await t.throwsAsync(atomic().commit({ opId: incrementFailure }), { message: /"n"/ }), expected);
      await db.put('n', 0);
      const repeat = await t.throwsAsync(atomic().commit({ opId: incrementFailure }));
      t.like(repeat, { ...expected, receipt: { replayed: true } });
      t.like(await db.resolveTransaction(incrementFailure), { outcome: 'notApplied' });
      t.deepEqual(await valuesOf(db, 'a', 'n'), [undefined, 0]);
    }
  },
);

scenario(
  'a refusal that depends on a stale check or on its own commit does not reach the caller',
  async (t, simulation) => {
    const db = await simulation.connect();
    await db.put('source', 0);
    const stale = await db.get('source');
    const copy = () => db.atomic().put('n', stale.value).increment('n', -1, { min: 0 });
    t.like(await t.throwsAsync(copy().check('source', stale).commit()), { incrementFailure: 'below-min' });
    await db.atomic().put('source', 5).commit({ opId: 'used' });
    t.like(await t.throwsAsync(copy().check('source', stale).commit()), { key: 'source', incrementFailure: undefined });
    await t.throwsAsync(copy().commit({ opId: 'used' }), { code: 'OP_MISMATCH' });

    const grow = async (tx: Transaction): Promise<void> => {
      const keys = (await tx.get('a')).found ? ['a', 'b'] : ['a'];
      for (const key of keys) tx.put(key, Buffer.alloc(600_000));
    };
    await db.transaction(grow, { opId: 'grow' });
    await t.notThrowsAsync(db.transaction(grow, { opId: 'grow' }));
    await t.throwsAsync(db.transaction(grow), { code: 'INVALID_ARGUMENT', message: /bytes together/ });
  },
);

scenario('a refusal with checks arrives although other clients keep changing the counter', async (t, simulation) => {
  const [db, other] = [await simulation.connect(), await simulation.connect()];
  const state = { isOver: false };
  const adding = upTo(4).map(async () => {
    while (!state.isOver) await other.increment('n');
  });
  const buy = (counter: string, order: number) =>
    db
      .atomic()
      .check('closed', 'absent')
      .check('order', 'absent')
      .put('order', order)
      .increment(counter, -1e9, { min: 0 })
      .commit();
  const orders = ['n', 'never written'].flatMap((counter) =>
    upTo(10).map((order) => t.throwsAsync(buy(counter, order))),
  );
  for (const error of await Promise.all(orders)) t.like(error, { incrementFailure: 'below-min' }, error.message);
  state.isOver = true;
  await Promise.all(adding);
});

scenario('both writes keep the expiry of a live value, and ignore an expired one', async (t, simulation) => {
  const db = await simulation.connect();
  const commit = () => db.atomic().put('hold', 2, { keepExpiry: true }).increment('n', 1, { ttlMs: 9_000 }).commit();
  await db.atomic().put('hold', 1, { ttlMs: 500 }).put('n', '5', { ttlMs: 500 }).commit();
  const { expiresAtMs } = await db.get('hold');
  await commit();
  t.like(await db.snapshot(['hold', 'n']), [
    { value: 2, expiresAtMs },
    { value: '6', expiresAtMs },
  ]);
  await simulation.sleep(500);
  t.deepEqual((await commit()).counters, { n: 1 });
  await simulation.sleep(9_100);
  t.deepEqual(await valuesOf(db, 'hold', 'n'), [2, undefined]);
});

/**
 * Simulates nodes of which `olderNodes` have wire version 12. `misdirected` lists the frames that they cannot decode.
 */
function duringUpgrade(nodes: string[], olderNodes: string[]): { simulation: SdkSimulation; misdirected: string[] } {
  const misdirected: string[] = [];
  const requested: Observer['requested'] = (_from, to, frame) => {
    if (!olderNodes.includes(to) || (frame.kind !== 'forward' && frame.kind !== 'ownerWrite')) return;
    if (frame.messages.some((message) => 'operation' in message && hasComputedWrite(message.operation.mutation)))
      misdirected.push(`${frame.kind} to ${to}`);
  };
  const plan = planOfScenario('PC/EC', nodes, 3);
  const overrides = { ...plan, network: { ...plan.network, olderNodes, olderWireVersion: 12 } };
  return { simulation: new SdkSimulation(1, 'PC/EC', overrides, { ...NULL_OBSERVER, requested }), misdirected };
}

for (const older of [['n1'], ['n1', 'n2']])
  test.serial(`both writes commit while ${older.join(' and ')} of three nodes cannot decode them`, async (t) => {
    const { simulation, misdirected } = duringUpgrade(NODES, older);
    await simulation.run(async () => {
      const db = await simulation.connectThrough('n3');
      for (const key of upTo(8).map(String)) {
        await db.put(key, 0, { ttlMs: 60_000 });
        const { expiresAtMs } = await db.get(key);
        await db.atomic().put(key, 5, { keepExpiry: true }).commit();
        await db.atomic().increment(key, 2).commit();
        t.like(await db.get(key, { level: 'ALL' }), { value: 7, expiresAtMs });
      }
    });
    t.deepEqual(misdirected, []);
  });

test.serial('a node refuses definitely if a key or the slot has no upgraded replica', async (t) => {
  const { simulation, misdirected } = duringUpgrade([...NODES, 'n4'], NODES);
  await simulation.run(async () => {
    const db = await simulation.connectThrough('n4');
    const keys = upTo(12).map(String);
    // The first key decides the slot.
    for (const first of keys) {
      const rest = keys.filter((key) => key !== first);
      const atomic = [first, ...rest].reduce((all, key) => all.increment(key), db.atomic());
      t.like(await t.throwsAsync(atomic.commit(), UNSUPPORTED), { definite: true });
    }
    t.false((await db.snapshot(keys)).some(({ found }) => found));
  });
  t.deepEqual(misdirected, []);
});

test.serial('a batch is not sent to an older replica that connects after the batch took an increment', async (t) => {
  const targets: string[] = [];
  const requested: Observer['requested'] = (_from, to, { kind }) => {
    if (kind === 'ownerWrite') targets.push(to);
  };
  await new SdkSimulation(1, 'PC/EC', { forwardsWrites: false }, { ...NULL_OBSERVER, requested }).run(
    async (simulation) => {
      const db = await simulation.connectThrough('n1');
      while (targets.length === 0) await db.put('k', 1, { level: 'ALL' });
      targets.length = 0;
      const owner = simulation.cluster.node('n1');
      const id = { time: owner.now(), node: 'client', incarnation: simulation.random.hex64(), sub: 0 };
      const operation = makeOperation(id, 'consensus', makeIncrement(1));
      const replies: unknown[] = [];
      owner.execute(
        { kind: 'mutate', key: 'k', level: null, operation, idempotencyKey: null, timeoutMs: 1_000 },
        (reply) => replies.push(reply),
      );
      simulation.cluster.network.options.olderNodes = ['n3'];
      await simulation.until(() => replies.length > 0);
      t.like(replies[0], { counter: 2 });
      t.deepEqual(targets, ['n2']);
    },
  );
});

scenario('the SDK sends neither write to nodes of wire version 12', async (t, simulation) => {
  const db = await simulation.connect(undefined, {}, 12);
  await db.atomic().put('k', 1).commit();
  for (const atomic of [db.atomic().increment('k'), db.atomic().put('k', 2, { keepExpiry: true })])
    t.like(await t.throwsAsync(atomic.commit(), UNSUPPORTED), { definite: true });
  t.deepEqual(await valuesOf(db, 'k'), [1]);
});

for (const seed of upTo(2))
  test.serial(`a recorded history with lost messages is valid, unless a sum is changed (seed ${seed})`, (t) =>
    new SdkSimulation(seed).run(async (simulation) => {
      const { random } = simulation;
      const into: HistoryEvent[] = [];
      const calls: ((db: Client, n: number) => Promise<unknown>)[] = [
        (db) => db.snapshot(['a', 'b']),
        (db) => db.get('a', { level: 'ONE' }),
        (db) => db.increment('a'),
        (db) => db.atomic().increment('a', -2, { min: 0 }).increment('b', 2, { ttlMs: 300 }).commit(),
        (db, n) =>
          db
            .atomic()
            .increment('a', 1, { max: 4 })
            .commit({ opId: `shared-${n % 8}` }),
        (db, n) => db.atomic().put('b', n, { keepExpiry: true }).commit(),
        (db) =>
          db.transaction(async (tx) =>
            (await tx.get('b')).found ? tx.delete('b') : tx.increment('a', -1, { min: 0 }),
          ),
      ];
      const work = async (): Promise<void> => {
        const link = (): number => (random.chance(0.06) ? Infinity : random.around(20));
        const db = recordHistory(await simulation.connect(link, { timeoutMs: 1_500 }), { into });
        for (const n of upTo(30))
          await random
            .pick(calls)(db, n)
            .catch(() => undefined);
      };
      await Promise.all([work(), work(), work()]);
      await recordHistory(await simulation.connect(), { into })
        .atomic()
        .increment('a')
        .commit();
      const result = check(parseHistory(serializeHistory(into)), { replicas: 3 });
      t.is(result.verdict, 'valid', renderVerdicts(result));
      t.true(into.some(({ outOfBounds }) => outOfBounds));
      const last = into.at(-1)!;
      t.is(check(into.with(-1, { ...last, items: [{ ...last.items![0]!, value: '(999)' }] })).verdict, 'invalid');
    }),
  );
