/** A token reaches another machine without TLS only if the caller asks for that. */
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { connect, connectAdmin, watchCluster, type ConnectOptions } from '../../../src/index.js';
import { fc } from '../../property-testing.js';
import { RunningCli, workFolder } from '../cli/run-cli.js';

/** Resolves to 127.0.0.1, but counts as another machine. */
const REMOTE = '127.1';
const REFUSAL = /without TLS.*tls=off/;

/** Starts a server that counts its connections. */
async function listener(t: ExecutionContext) {
  let connections = 0;
  const server = createServer((socket) => void (connections++, socket.destroy())).listen(0, '127.0.0.1');
  t.teardown(() => void server.close());
  await once(server, 'listening');
  return { port: (server.address() as AddressInfo).port, connections: () => connections };
}

test('the SDK refuses before connecting if any address is remote', async (t) => {
  const { port, connections } = await listener(t);
  const local = fc.array(fc.constantFrom('127.0.0.1', 'localhost'), { maxLength: 2 });
  await fc.assert(
    fc.property(local, local, async (before, after) => {
      const nodes = [...before, REMOTE, ...after].map((host) => `${host}:${port}`);
      const [token, hosts] = ['ada:secret', nodes.join()];
      const targets = [`fulcrum://${token}@${hosts}`, { url: `fulcrum://${hosts}`, token }, { nodes, token }];
      const calls = [...targets.map(connect), connectAdmin({ nodes, token }), watchCluster({ nodes, token })];
      await Promise.all(calls.map((call) => t.throwsAsync(call, { code: 'INVALID_ARGUMENT', message: REFUSAL })));
    }),
    { seed: 1, numRuns: 20 },
  );
  t.is(connections(), 0);
});

test('commands refuse before connecting', async (t) => {
  const [{ port, connections }, folder] = [await listener(t), await workFolder(t)];
  const env = { FULCRUM_URL: `fulcrum://ada:secret@${REMOTE}:${port}` };
  for (const args of ['status', 'backup saved', 'redis --port 0'])
    t.regex((await new RunningCli(folder, args.split(' '), undefined, env).finished).err, REFUSAL, args);
  // A machine to which the secret was copied, but not the certificates.
  await writeFile(join(folder, 'cluster.secret'), Buffer.alloc(32).toString('base64url'));
  const { err } = await new RunningCli(folder, ['node', '--id', 'n4', '--join', `${REMOTE}:${port}`]).finished;
  t.regex(err, /certs\/ca\.pem.*--insecure/);
  t.is(connections(), 0);
});

test('a URL or an option can ask for plain text', async (t) => {
  await using cluster = await startCluster({ nodes: 1 });
  const token = await (await cluster.admin()).addUser('ada', { write: [''] });
  const address = cluster.addresses[0]!.replace('127.0.0.1', REMOTE);
  const targets: (string | ConnectOptions)[] = [
    `fulcrum://${token}@${address}/?tls=off`,
    { nodes: [address], token, allowPlaintext: true },
  ];
  for (const target of targets) {
    await using client = await connect(target);
    await t.notThrowsAsync(client.put('key', 'value'));
  }
});
