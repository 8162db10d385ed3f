import test from 'ava';
import type { Policy } from '../../../src/core/policy.js';
import type { Reply } from '../../../src/core/requests/request.js';
import { Caller, FakeCassandra } from './fake-cassandra.js';

function inEurope(policy: Policy): Caller {
  const servers = new FakeCassandra();
  servers.local = { datacenter: 'eu', replicas: 1 };
  return new Caller(servers, policy);
}

/** Returns the receipt's guarantee, its guarantee within the datacenter, and the replicas that it required. */
async function claims(replying: Promise<Reply>): Promise<unknown> {
  const reply = await replying;
  const receipt = 'receipt' in reply ? reply.receipt : undefined;
  return [receipt?.guarantee, receipt?.local?.guarantee, receipt?.required];
}

test('with local levels, only a last-writer-wins call at ALL claims more than eventual for all datacenters', async (t) => {
  const caller = inEurope('PA/EL');
  t.deepEqual(await claims(caller.put('k', 'v', null, 'ONE')), ['eventual', undefined, 1]);
  t.deepEqual(await claims(caller.put('k', 'v', null, 'QUORUM')), ['eventual', 'quorum', 1]);
  t.deepEqual(await claims(caller.get('k')), ['eventual', 'quorum', 1]);
  t.deepEqual(await claims(caller.put('k', 'v', null, 'ALL')), ['quorum', undefined, 3]);
  t.deepEqual(await claims(caller.get('k', { level: 'ALL' })), ['quorum', undefined, 3]);
  t.deepEqual(await claims(caller.put('a', 'v', 'absent')), ['eventual', 'linearizable', 1]);
  t.deepEqual(await claims(caller.put('a', 'v', 'absent')), ['eventual', 'linearizable', 1]);
  t.deepEqual(await claims(caller.put('b', 'v', 'absent', 'ALL')), ['eventual', 'linearizable', 3]);
});

test('a key last written by a transaction with another serial consistency scope is not reported as linearizable', async (t) => {
  const caller = inEurope('PC/EC');
  const { servers } = caller;
  await caller.put('k', 'from eu');
  t.deepEqual(await claims(caller.get('k')), ['eventual', 'linearizable', 1]);
  servers.local = { datacenter: 'us', replicas: 1 };
  t.deepEqual(await claims(caller.get('k')), ['eventual', 'quorum', 1]);
  servers.local = undefined;
  t.deepEqual(await claims(caller.get('k')), ['quorum', undefined, 2]);
  t.deepEqual(await claims(caller.put('k', 'from all')), ['quorum', undefined, 2]);
  t.deepEqual(await claims(caller.get('k')), ['linearizable', undefined, 2]);
});
