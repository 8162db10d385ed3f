/** Injects faults that are rare on real Cassandra nodes: lost responses, clock skew and unavailable replicas. */
import test from 'ava';
import { COMPARE_AND_SET, READ_VALUE, WRITE_VALUE } from '../../../src/adapters/cassandra/schema.js';
import { Caller, putOf, FakeCassandra } from './fake-cassandra.js';
import { PROTOCOL_ERRORS } from './protocol-errors.js';

const LOST = { code: 0x1100, received: 1, blockFor: 2, writeType: 'CAS' };
const AWAY = { code: 0x1000, required: 3, alive: 2 };

for (const isDone of [true, false]) {
  test(`a conditional write with a lost response applies once (first attempt ${isDone ? '' : 'not '}executed)`, async (t) => {
    const servers = new FakeCassandra();
    const caller = new Caller(servers);
    let losses = 1;
    servers.fault = (statement) =>
      statement === COMPARE_AND_SET && losses-- > 0 ? { error: LOST, isDone } : undefined;
    const reply = await caller.put('k', 'one', 'absent');
    t.like(reply, { kind: 'mutated', existed: false, receipt: { guarantee: 'linearizable', replayed: isDone } });
    t.is(await caller.read('k'), 'one');
    t.true(servers.listed.has('k'));
  });
}

test('a conditional write without a response is OUTCOME_UNKNOWN, and a retry returns its result', async (t) => {
  const servers = new FakeCassandra();
  const caller = new Caller(servers);
  const request = caller.request('k', putOf('one', 'absent'));
  servers.fault = (statement, level) => {
    servers.clock.ms += 100;
    if (statement === COMPARE_AND_SET) return { error: LOST, isDone: true };
    return statement === READ_VALUE && level === 'SERIAL'
      ? { error: { code: 0x1200, received: 1, blockFor: 2 } }
      : undefined;
  };
  t.like(await caller.keyspace.answer(request), {
    error: { code: 'OUTCOME_UNKNOWN', definite: false, retryable: true },
  });
  servers.fault = () => undefined;
  t.like(await caller.keyspace.answer(request), { kind: 'mutated', existed: false, receipt: { replayed: true } });
});

test('retrying a timed-out last-writer-wins write does not overwrite a later write', async (t) => {
  const servers = new FakeCassandra();
  const caller = new Caller(servers);
  const request = caller.request('k', putOf('first'), 'QUORUM');
  servers.fault = (statement) =>
    statement === WRITE_VALUE ? { error: { name: 'OperationTimedOutError' } } : undefined;
  t.like(await caller.keyspace.answer(request), { error: { code: 'OUTCOME_UNKNOWN', definite: false } });
  servers.fault = () => undefined;
  await caller.put('k', 'second', null, 'QUORUM');
  t.like(await caller.keyspace.answer(request), { kind: 'mutated', receipt: { guarantee: 'quorum' } });
  t.is(await caller.read('k'), 'second');
});

test('a conditional write waits for the server clock to pass the previous LWW write, or fails with CLOCK_SKEW', async (t) => {
  const servers = new FakeCassandra();
  const caller = new Caller(servers);
  await caller.read('k');
  // The client's clock is ahead of the server's.
  servers.aheadMs = -300;
  await caller.put('k', 'plain', null, 'QUORUM');
  const read = await caller.get('k');
  const expect = read.kind === 'value' ? read.version : null;
  t.like(await caller.put('k', 'decided', expect), {
    kind: 'mutated',
    receipt: { guarantee: 'quorum', afterLatencyWrite: true },
  });
  t.is(await caller.read('k'), 'decided');

  servers.aheadMs = -10_000;
  await caller.put('k', 'far ahead', null, 'QUORUM');
  const there = await caller.get('k');
  const refused = await caller.put('k', 'lost', there.kind === 'value' ? there.version : null);
  t.like(refused, { error: { code: 'CLOCK_SKEW', definite: true } });
  t.is(await caller.read('k'), 'far ahead');
});

test('with a replica down, a conditional write at ALL is LEVEL_NOT_MET and an LWW write is UNAVAILABLE', async (t) => {
  const servers = new FakeCassandra();
  const caller = new Caller(servers);
  servers.fault = (_, level) => (level === 'ALL' ? { error: AWAY } : undefined);
  const counts = { required: 3, received: 2 };
  t.like(await caller.put('k', 'one', 'absent', 'ALL'), {
    error: { code: 'LEVEL_NOT_MET', definite: false, ...counts },
  });
  t.is(await caller.read('k'), 'one');
  t.like(await caller.put('k', 'two', null, 'ALL'), { error: { code: 'UNAVAILABLE', definite: true, ...counts } });
  t.is(await caller.read('k'), 'one');
});

test('without a majority, an allowStale read uses one replica and is marked degraded', async (t) => {
  const servers = new FakeCassandra();
  const caller = new Caller(servers);
  await caller.put('k', 'one', null, 'QUORUM');
  servers.fault = (_, level) => (level === 'ONE' ? undefined : { error: { code: 0x1000, required: 2, alive: 1 } });
  t.like(await caller.get('k'), { error: { code: 'UNAVAILABLE', definite: true, required: 2, received: 1 } });
  t.like(await caller.get('k', { allowStale: true }), { receipt: { guarantee: 'eventual', degraded: true, acks: 1 } });
});

test('under the PC/EC policy, QUORUM calls are linearizable except directly after a last-writer-wins write', async (t) => {
  const servers = new FakeCassandra();
  const caller = new Caller(servers, 'PC/EC');
  const told = async (level: 'ONE' | 'QUORUM'): Promise<unknown> => {
    await caller.put('k', level, null, level);
    const reply = await caller.get('k');
    return reply.kind === 'value' && [reply.receipt.guarantee, reply.receipt.afterLatencyWrite];
  };
  t.deepEqual(await told('QUORUM'), ['linearizable', false]);
  t.deepEqual(await told('ONE'), ['quorum', true]);
  t.like(await caller.put('k', 'next'), { receipt: { guarantee: 'quorum', afterLatencyWrite: true } });
  t.like(await caller.put('k', 'next'), { receipt: { guarantee: 'linearizable', afterLatencyWrite: false } });
  t.true(servers.statements.includes('SELECT SERIAL'));
});

test('a failed condition is confirmed by a SERIAL read and leaves the row unchanged', async (t) => {
  const servers = new FakeCassandra();
  const caller = new Caller(servers);
  await caller.put('k', 'one', 'absent');
  const before = servers.rows.get('k');
  servers.statements.length = 0;
  t.like(await caller.put('k', 'two', 'absent'), { error: { code: 'CONDITION_FAILED' }, existed: true });
  t.deepEqual(servers.statements, ['SELECT QUORUM', 'SELECT SERIAL']);
  t.is(servers.rows.get('k'), before);
});

for (const { name, code, fields, write, transaction = write } of PROTOCOL_ERRORS) {
  if (transaction !== 'OUTCOME_UNKNOWN') continue;
  test(`a stored conditional write that ends in ${name} succeeds, or else is OUTCOME_UNKNOWN`, async (t) => {
    const servers = new FakeCassandra();
    const caller = new Caller(servers);
    const fault = { error: { code, ...fields }, isDone: true };
    servers.fault = (statement) => (statement === COMPARE_AND_SET ? fault : undefined);
    t.like(await caller.put('a', 'one', 'absent'), { kind: 'mutated', receipt: { replayed: true } });

    servers.fault = (statement, level) =>
      statement === COMPARE_AND_SET ? fault : level === 'SERIAL' ? { error: AWAY } : undefined;
    const reply = await caller.put('b', 'two', 'absent');
    t.like(reply, { error: { code: 'OUTCOME_UNKNOWN', definite: false } });
    t.notRegex(JSON.stringify(reply), /Nothing was done/);
    t.is(await caller.read('b'), 'two');
  });
}

test('a session read does not report a value as deleted because one replica lacks its row', async (t) => {
  const servers = new FakeCassandra();
  const caller = new Caller(servers);
  const written = await caller.put('k', 'one');
  if (written.kind !== 'mutated') return t.fail();
  const after = { accepted: written.accepted, version: written.version };
  const row = servers.rows.get('k')!;
  servers.fault = (_, level) => {
    if (level === 'ALL') servers.rows.set('k', row);
    else servers.rows.delete('k');
    return undefined;
  };
  t.is(await caller.read('k', { level: 'ONE' }), undefined);
  t.is(await caller.read('k', { level: 'ONE', after }), 'one');

  servers.rows.delete('k');
  servers.fault = (_, level) => (level === 'ALL' ? { error: AWAY } : undefined);
  t.like(await caller.get('k', { level: 'ONE', after }), { error: { code: 'UNAVAILABLE' } });
  t.is(await caller.read('k', { level: 'ONE', after: { ...after, absent: true } }), undefined);
});
