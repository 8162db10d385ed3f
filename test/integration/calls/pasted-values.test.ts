/** Tokens, connection strings and addresses as files and variables hold them: with line ends and byte order marks. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { inspect } from 'node:util';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { parseCassandraUrl } from '../../../src/adapters/cassandra/connection-string.js';
import { readSecret } from '../../../src/adapters/cluster-file/cluster-secret.js';
import { readConnectionString } from '../../../src/adapters/cluster-file/connection-string.js';
import { validateTls } from '../../../src/adapters/cluster-file/tls-files.js';
import { tokenIn } from '../../../src/edge/http-authorization.js';
import { connect, connectAdmin } from '../../../src/index.js';
import { fc } from '../../property-testing.js';
import { RunningCli, workFolder } from '../cli/run-cli.js';
import { Authority } from '../edge/certificates.js';

const SECRET = 'Zm9vYmFyYmF6cXV4LXNlY3JldF8wMTIzNDU2Nzg5YWJ';
const space = fc.string({ unit: fc.constantFrom(' ', '\t', '\n', '\r\n', '\r'), maxLength: 2 });
const padding = fc
  .tuple(fc.constantFrom('', '\uFEFF'), space, space)
  .map((parts) => (text: string) => `${parts[0]}${parts[1]}${text}${parts[2]}`);

test('white space around a connection string, its token or its addresses changes nothing', async (t) => {
  const cassandra = await parseCassandraUrl('cassandra://ada:pw@db1,db2:9142/shop?datacenter=eu');
  await fc.assert(
    fc.property(padding, padding, padding, padding, async (whole, token, secret, host) => {
      const url = whole(`fulcrum://${token(`ada:${secret(SECRET)}`)}@${host('db1:1')},${host('db2:2')}/`);
      t.deepEqual(await readConnectionString(url), { nodes: ['db1:1', 'db2:2'], token: `ada:${SECRET}` });
      const keyspace = whole(`cassandra://ada:pw@${host('db1')},${host('db2:9142')}/shop?datacenter=eu`);
      t.deepEqual(await parseCassandraUrl(keyspace), cassandra);
      const authorization = `Basic ${Buffer.from(token(`ada:${secret(SECRET)}`)).toString('base64')}`;
      t.is(tokenIn({ authorization }), `ada:${SECRET}`);
    }),
  );
});

test('white space in a Cassandra password is part of it', async (t) => {
  t.like(await parseCassandraUrl('cassandra://ada: pw%0A@db/shop'), { login: { password: ' pw\n' } });
});

test('white space around the cluster secret, a PEM text or a server name changes nothing', async (t) => {
  const [folder, issued] = [await workFolder(t), (await Authority.make('ours')).issue('client')];
  await fc.assert(
    fc.property(padding, fc.constantFrom('utf8' as const, 'utf16le' as const), async (pad, encoding) => {
      await writeFile(join(folder, 'cluster.secret'), `\uFEFF${pad(SECRET)}`, encoding);
      t.deepEqual(await readSecret(join(folder, 'cluster.json')), Buffer.from(SECRET, 'base64url'));
      const pem = (part: 'ca' | 'cert' | 'key'): string => pad(Buffer.from(issued[part]).toString());
      t.is(validateTls({ ca: pem('ca'), cert: pem('cert'), key: pem('key'), name: pad('db') }).name, 'db');
    }),
    { numRuns: 20 },
  );
});

test('the SDK and the commands connect with values that white space surrounds', async (t) => {
  await using cluster = await startCluster({ nodes: 1 });
  const address = cluster.addresses[0]!;
  const admin = await connectAdmin({ cluster: cluster.file });
  t.teardown(() => admin.close());
  const token = await admin.addUser('ada', { read: [''], write: [''], admin: [''] });
  const url = `fulcrum://${token}@${address}/`;
  await fc.assert(
    fc.property(padding, async (pad) => {
      for (const target of [pad(url), { url: pad(url) }, { nodes: [pad(address)], token: pad(token) }]) {
        await using db = await connect(target);
        t.false((await db.get('absent')).found);
      }
    }),
    { numRuns: 10 },
  );
  const env = { FULCRUM_URL: `\uFEFFfulcrum://${token}\r\n@${address}/\r\n` };
  for (const args of [['put', 'key', 'value'], ['members']])
    t.like(await new RunningCli(await workFolder(t), args, undefined, env).finished, { code: 0 });
});

test('the error for a malformed or misplaced token omits the token', async (t) => {
  const token = `ada:${SECRET}`;
  const targets = [
    token,
    `${token}@127.0.0.1:1`,
    `"fulcrum://${token}@127.0.0.1:1"`,
    `fulcrum://${token}\nmore@127.0.0.1:1`,
    `cassandra://${token}/shop`,
    { nodes: [`fulcrum://${token}@127.0.0.1:1`] },
    { nodes: ['127.0.0.1:1'], token: `${token}\n${token}` },
    { nodes: ['127.0.0.1:1'], token: '\n' },
  ];
  for (const target of targets) {
    const error = await t.throwsAsync(connect(target), { code: 'INVALID_ARGUMENT' });
    t.false(inspect(error).includes(SECRET), error.message);
  }
  const args = ['get', 'key', '--json', '--nodes', `fulcrum://${token}@127.0.0.1:1`];
  const { code, out, err } = await new RunningCli(await workFolder(t), args).finished;
  t.is(code, 2);
  t.false(`${out}${err}`.includes(SECRET), out);
});
