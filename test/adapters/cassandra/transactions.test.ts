import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { createFixture, opening } from '../../client/client-fixture.js';
import { fc } from '../../property-testing.js';
import { transactionRequests } from '../wire/arbitrary-transactions.js';
import { Caller, FakeCassandra } from './fake-cassandra.js';

const REFUSAL = /Cassandra back end has no transactions/;

test('Cassandra refuses transactions and their steps without running a statement', async (t) => {
  const servers = new FakeCassandra();
  const { keyspace } = new Caller(servers);
  servers.fault = (statement) => t.fail(JSON.stringify(statement));
  for (const request of await fc.sample(transactionRequests, { seed: 1, numRuns: 40 })) {
    const reply = await keyspace.answer({ ...request, key: 'k' });
    t.regex(reply.kind === 'error' ? reply.error.message : reply.kind, REFUSAL);
  }
});

test('the SDK reports that Cassandra has no transactions', async (t) => {
  const { keyspace } = new Caller(new FakeCassandra());
  const { cluster, clock } = createFixture();
  cluster.script = (_, request) => {
    const { pipe, sent } = cluster.received.findLast((one) => one.request === request)!;
    void keyspace.answer(request).then((reply) => pipe.answer(sent, reply));
    return undefined;
  };
  clock.defer = (run) => void setImmediate().then(run);
  const client = await opening({ cluster, clock });
  const expected = { code: 'INVALID_ARGUMENT', message: REFUSAL };
  await t.throwsAsync(client.atomic().put('a', 1).commit(), expected);
  await t.throwsAsync(client.atomic().put('a', 1).commit({ opId: 'x' }), expected);
  await t.throwsAsync(client.snapshot(['a']), expected);
  await t.throwsAsync(client.resolveTransaction('x'), expected);
});
