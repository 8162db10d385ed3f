import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { COMPARE_AND_SET } from '../../../src/adapters/cassandra/schema.js';
import { fails, opening, createFixture } from '../../client/client-fixture.js';
import { Caller, FakeCassandra } from './fake-cassandra.js';

const LOST = { code: 0x1100, received: 1, blockFor: 2, writeType: 'CAS' };

test('an update with an opId applies once through the Cassandra engine, although answers are lost', async (t) => {
  const servers = new FakeCassandra();
  const { keyspace } = new Caller(servers);
  let writes = 0;
  servers.fault = (statement) =>
    statement === COMPARE_AND_SET && ++writes % 3 === 0 ? { error: LOST, isDone: writes % 2 === 0 } : undefined;
  const { cluster, clock } = createFixture();
  cluster.script = (_, request) => {
    const { pipe, sent } = cluster.received.findLast((one) => one.request === request)!;
    void keyspace.answer(request).then((reply) => pipe.answer(sent, reply));
    return undefined;
  };
  clock.defer = (run) => void setImmediate().then(run);
  clock.physicalMicros = () => servers.clock.physicalMicros();
  const client = await opening({ cluster, clock });
  const credit = async (n = 0): Promise<number> => {
    if (n === 0) await client.create('k', 10);
    return n + 1;
  };
  await fails(t, client.update('k', credit, { opId: 'x', attempts: 1 }), 'CONDITION_FAILED');
  const { version } = await client.update('k', credit, { opId: 'x' });
  for (const change of [credit, () => undefined]) {
    t.like(await client.update<number>('k', change, { opId: 'x' }), {
      value: 11,
      version,
      receipt: { replayed: true },
    });
  }
  t.like(await client.resolve('k', 'x'), { outcome: 'applied', version });
  t.false((await client.update('k', () => undefined, { opId: 'y' })).changed);
  t.like(await client.resolve('k', 'y'), { outcome: 'notApplied' });
  await fails(t, client.update('k', credit, { opId: 'y' }), 'OP_MISMATCH');
  t.is((await client.get('k')).value, 11);
});
