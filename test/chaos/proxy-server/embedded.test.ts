/** Tests the intentional differences between the embedded server and Toxiproxy. */
import { spawnSync } from 'node:child_process';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { upstreamAddress } from '../../../chaos/proxy-server/addresses.js';
import { startProxyServer } from '../../../chaos/proxy-server/server.js';
import { splitIntoPieces } from '../../../chaos/proxy-server/toxics.js';
import { ask } from './server-under-test.js';
import { TcpClient } from './tcp-client.js';

async function started(t: ExecutionContext): Promise<string> {
  const server = await startProxyServer();
  t.teardown(() => server.close());
  return server.url;
}

test('proxies listen only on loopback', async (t) => {
  const url = await started(t);
  for (const listen of ['0.0.0.0:0', '[::]:0', '192.0.2.1:0', 'example.org:0']) {
    const { status, body } = await ask(url, 'POST', '/proxies', { name: 'a', listen, upstream: '127.0.0.1:9' });
    t.is(status, 500, listen);
    t.regex((body as { error: string }).error, /loopback only/);
  }
  const { body } = await ask(url, 'POST', '/proxies', { name: 'a', upstream: '127.0.0.1:9' });
  t.regex((body as { listen: string }).listen, /^127\.0\.0\.1:\d+$/);
});

test('the API needs --insecure to listen beyond loopback, and rejects unknown Host headers', async (t) => {
  const main = fileURLToPath(new URL('../../../chaos/proxy-server/main.js', import.meta.url));
  const { status, stderr, stdout } = spawnSync(process.execPath, [main, '--host', '0.0.0.0'], { encoding: 'utf8' });
  t.deepEqual([status, stdout], [2, '']);
  t.regex(stderr, /would listen beyond this machine \(0\.0\.0\.0\).*--insecure/);
  const { port, pathname } = new URL(await started(t));
  const socket = connect(Number(port), '127.0.0.1');
  socket.end(`GET ${pathname}/proxies HTTP/1.1\r\nhost: evil.example\r\nconnection: close\r\n\r\n`);
  t.regex(await text(socket), /^HTTP\/1\.1 421 /);
});

test('proxies connect only to loopback upstreams', async (t) => {
  const url = await started(t);
  const wanted = { name: 'a', listen: 'localhost:0', upstream: '192.0.2.1:80' };
  const { listen } = (await ask(url, 'POST', '/proxies', wanted)).body as { listen: string };
  const tcpClient = await TcpClient.to(listen);
  await tcpClient.ends();
  t.is(tcpClient.received.length, 0);
});

test('any loopback address is a valid upstream, but a host name that resembles one is not', (t) => {
  t.deepEqual(upstreamAddress('127.0.0.2:7000'), { host: '127.0.0.2', port: 7000 });
  for (const host of ['127.0.0.1.example.org', '127.0.0.999', '128.0.0.1'])
    t.is(upstreamAddress(`${host}:80`), undefined);
});

test('the slicer splits all data, in order, into pieces of about the configured size', (t) => {
  for (const [average, variation, length] of [
    [10, 5, 1_000],
    [1, 0, 64],
    [0, 0, 33],
    [100, 0, 99],
    [5, 50, 200],
  ] as const) {
    const pieces = splitIntoPieces(0, length, { average_size: average, size_variation: variation }, 0);
    t.is(pieces[0]!.from, 0);
    t.is(pieces.at(-1)!.to, length);
    pieces.forEach(({ from, to }, i) => {
      t.true(to > from);
      t.is(from, i === 0 ? 0 : pieces[i - 1]!.to);
      t.true(to - from <= Math.max(1, average + variation));
    });
  }
  t.deepEqual(splitIntoPieces(0, 0, { average_size: 1, size_variation: 0 }, 0), [{ from: 0, to: 0 }]);
});
