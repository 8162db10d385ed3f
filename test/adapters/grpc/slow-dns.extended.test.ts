/** Every kind of connection works when a DNS look-up takes longer than its connect timeout. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { AdminClient } from '../../../src/adapters/grpc/admin/admin-client.js';
import { GrpcChangeTransport } from '../../../src/adapters/grpc/watch/watch-client.js';
import { sharedLookup } from '../../../src/adapters/system/host-lookup.js';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { parseAddress } from '../../../src/core/cluster-file/address.js';
import { L4Balancer } from '../../../src/edge/balancer/l4-balancer.js';
import { connect } from '../../../src/index.js';
import type { ChangeSource } from '../../../src/ports/changes.js';
import { fakeDns } from '../system/fake-dns.js';
import { startWire } from '../transport-harness.js';
import { until } from '../../until.js';
import { node, NOWHERE } from './link-node.js';

const SLOW = { delayMs: 5_000 };

/** Starts a server and returns its address under a host name. */
async function serverAt(t: ExecutionContext, host: string, options = {}): Promise<string> {
  const { server } = await startWire(options);
  t.teardown(() => server.stop());
  return server.address.replace('127.0.0.1', host);
}

// The tests run concurrently and share one slow name, whose first look-up they all wait for.
fakeDns.names.set('slow.test', SLOW);

test('peers connect despite a slow DNS lookup, and the delay is logged', async (t) => {
  const [a, b] = [node('a'), node('b')];
  await b.start({ a: NOWHERE });
  await a.start({ b: b.server.address.replace('127.0.0.1', 'slow.test') });
  t.teardown(() => Promise.all([a.stop(), b.stop()]).then(() => undefined));
  await until(() => a.ups.length === 1, 'the link is up');
  t.regex(a.logged.lines.join('\n'), /No link to b: the DNS look-up of slow.test is taking more than 2000 ms/);
});

test('the SDK connects despite a slow DNS lookup', async (t) => {
  await using db = await connect({ nodes: [await serverAt(t, 'slow.test')], discover: false });
  t.false((await db.get('absent')).found);
});

test('a watch opens despite a slow DNS lookup', async (t) => {
  const first = { log: 'n1', position: 7, end: 7, changes: [] };
  const changes: ChangeSource = {
    follow: (follower) => {
      follower.take(first);
      return { resume: () => undefined, stop: () => undefined };
    },
  };
  const address = await serverAt(t, 'slow.test', { changes });
  const opened = new Promise((page, ended) => {
    t.teardown(new GrpcChangeTransport().follow(address, { from: '', to: '' }, undefined, { page, ended }));
  });
  t.like(await opened, first);
});

test('a slow DNS lookup does not count against the deadline of an admin call', async (t) => {
  const admin = new AdminClient(await serverAt(t, 'slow.test'), new MsgpackValueCodec());
  t.teardown(() => admin.close());
  await t.notThrowsAsync(admin.status(4_000));
});

test('the balancer reports its nodes as healthy despite a slow DNS lookup', async (t) => {
  const address = parseAddress(await serverAt(t, 'slow.test'))!;
  const ready = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
  await once(ready, 'listening');
  const http = { host: 'slow.test', port: (ready.address() as AddressInfo).port };
  const backends = [
    { name: 'tcp', address },
    { name: 'http', address, http },
  ];
  const options = { host: '127.0.0.1', port: 0, backends, random: () => 0, timeoutMs: 4_000, lookup: sharedLookup };
  const balancer = await L4Balancer.start(options);
  t.teardown(() => balancer.stop(0).then(() => void ready.close()));
  t.like(balancer.stats().nodes, [{ state: 'up' }, { state: 'up' }]);
});

test('an unknown host name is reported as the cause of a connection failure', async (t) => {
  const message = /the DNS look-up of missing.test failed \(ENOTFOUND\)/;
  await t.throwsAsync(connect({ nodes: ['missing.test:1'] }), { message });
  const admin = new AdminClient('missing.test:1', new MsgpackValueCodec());
  t.teardown(() => admin.close());
  t.like(await t.throwsAsync(admin.status(4_000), { message }), { code: 'UNAVAILABLE', definite: true });
  const a = node('a');
  await a.start({ b: 'missing.test:1' });
  t.teardown(() => a.stop());
  await until(() => a.logged.lines.some((line) => line.startsWith('No link') && message.test(line)), 'it is logged');
});

test.after('all connections share one DNS lookup of a slow host name', (t) => {
  t.is(fakeDns.count('slow.test'), 1);
});
