import type { PeerCertificate } from 'node:tls';
import test from 'ava';
import { parseCassandraUrl } from '../../../src/adapters/cassandra/connection-string.js';
import { connect, FulcrumError } from '../../../src/index.js';

test('a Cassandra URL is parsed into hosts, keyspace, datacenter and credentials', async (t) => {
  const connection = await parseCassandraUrl(
    'cassandra://ada:s%40crt@10.0.0.1,db2:9142/shop?datacenter=eu&policy=PC/EC&tls=true',
  );
  t.like(connection, { keyspace: 'shop', datacenter: 'eu', policy: 'PC/EC', tls: { rejectUnauthorized: true } });
  t.deepEqual(connection.hosts, ['10.0.0.1:9042', 'db2:9142']);
  t.deepEqual(connection.login, { username: 'ada', password: 's@crt' });
  t.like(await parseCassandraUrl('cassandra://db/shop'), { datacenter: undefined, policy: 'PC/EC', tls: undefined });
  t.like(await parseCassandraUrl('cassandra://db/shop?policy=PA/EL'), { policy: 'PA/EL' });
});

test('an invalid Cassandra URL is rejected before connecting, without revealing the password', async (t) => {
  const wrong = [
    'cassandra://ada:SECRET@db',
    'cassandra://ada:SECRET@db:x/shop',
    'cassandra://ada:SECRET@db/shop?dc=eu',
  ];
  wrong.push('cassandra://ada:SECRET@db/shop?policy=CP', 'cassandra://ada:SECRET@db/shop?ca=/nowhere/ca.pem');
  wrong.push('cassandra://ada:SECRET@db/shop?consistency=local', 'cassandra://db/shop?datacenter=eu&consistency=near');
  for (const url of wrong) {
    const error = await t.throwsAsync(connect(url), { instanceOf: FulcrumError, code: 'INVALID_ARGUMENT' });
    t.notRegex(error.message, /SECRET/);
    t.regex(error.message, /No connection was attempted/);
  }
});

test('connect rejects watch, token and nodes options with a Cassandra URL', async (t) => {
  const url = 'cassandra://127.0.0.1/shop';
  await t.throwsAsync(connect({ url, nearCache: { watch: true } }), { message: /watch.*need Fulcrum nodes/ });
  await t.throwsAsync(connect({ url, token: 'ada:secret' }), {
    message: /with the options nodes, cluster, tls or token/,
  });
  await t.throwsAsync(connect({ url, nodes: ['127.0.0.1:7401'] }), { message: /only one of the options/ });
});

test('with public CAs, a certificate must be for a host in the URL', async (t) => {
  const accepts = async (hosts: string, address: string, subjectaltname: string): Promise<boolean> => {
    const { tls } = await parseCassandraUrl(`cassandra://${hosts}/shop?tls=true`);
    return tls!.checkServerIdentity!(address, { subject: {}, subjectaltname } as PeerCertificate) === undefined;
  };
  t.true(await accepts('a.db.test,b.db.test', '10.0.0.2', 'DNS:b.db.test'));
  t.true(await accepts('a.db.test', '10.0.0.3', 'DNS:*.db.test'));
  t.true(await accepts('10.0.0.1', '10.0.0.3', 'IP Address:10.0.0.3'));
  t.false(await accepts('a.db.test', '10.0.0.1', 'DNS:other.test'));
  t.false(await accepts('a.db.test', '10.0.0.1', 'IP Address:10.0.0.1'));
  t.false(await accepts('10.0.0.1', '10.0.0.1', 'IP Address:10.0.0.3'));
});
