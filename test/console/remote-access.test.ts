/** Reaches the console as browsers do from another machine: through a forwarded port, or by name over HTTPS. */
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import test, { type ExecutionContext } from 'ava';
import { validateTls } from '../../src/adapters/cluster-file/tls-files.js';
import { startCluster, type LocalCluster } from '../../cluster/index.js';
import { readClusterFile } from '../../src/adapters/cluster-file/cluster-file.js';
import { startConsole } from '../../src/bin/console/start-console.js';
import { TOKEN_HEADER } from '../../src/console/access.js';
import { Authority, type Issued } from '../integration/edge/certificates.js';

let cluster: LocalCluster;
test.before(async () => {
  cluster = await startCluster({ nodes: 1 });
});
test.after.always(() => cluster.stop());

/** Returns a function that lists keys over loopback, with the headers of a page at `address`, and gives the status. */
async function serve(t: ExecutionContext, certificate?: Issued) {
  const file = (await readClusterFile(cluster.file))!;
  const tls = certificate && validateTls(certificate);
  const running = await startConsole({ cluster: file, network: undefined, port: 0, tls });
  t.teardown(() => running.close());
  const { port, hash } = new URL(running.url);
  const token = hash.replace('#token=', '');
  return (address: string, origin = address) =>
    new Promise((resolve, reject) => {
      const { host, protocol } = new URL(address);
      const headers = { host, origin, 'content-type': 'application/json', [TOKEN_HEADER]: token };
      const options = { host: '127.0.0.1', port, path: '/api/keys', method: 'POST', headers, agent: false };
      const request = protocol === 'https:' ? httpsRequest({ ...options, ca: certificate!.ca }) : httpRequest(options);
      request.on('response', (response) => resolve(response.resume().statusCode));
      request.on('error', reject).end(JSON.stringify({ do: 'list' }));
    });
}

test('the console works through a forwarded port, on the default port and by IP address', async (t) => {
  const listFrom = await serve(t);
  for (const address of ['http://localhost:8000', 'http://localhost', 'http://[::1]:8000', 'http://192.0.2.7:8000'])
    t.is(await listFrom(address), 200, address);
});

test('a forwarded port still rejects other origins and unknown names', async (t) => {
  const listFrom = await serve(t);
  t.is(await listFrom('http://localhost:8000', 'http://localhost:8001'), 403);
  t.is(await listFrom('http://localhost:8000', 'http://192.0.2.7:8000'), 403);
  t.is(await listFrom('http://other.example:8000'), 421);
});

test('the console serves HTTPS under the names in its certificate', async (t) => {
  const listFrom = await serve(t, (await Authority.make('test')).issue('n1', ['db1.example']));
  t.is(await listFrom('https://db1.example'), 200);
  t.is(await listFrom('https://db1.example', 'https://other.example'), 403);
});
