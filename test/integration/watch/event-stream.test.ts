/** The gateway's event stream, directly and behind nginx with default proxy settings. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { startGatewayProcess } from '../edge/gateway-process.js';
import { sharedCluster } from '../shared-cluster.js';

const NGINX = ['nginx', '/usr/sbin/nginx'].find((command) => spawnSync(command, ['-v']).status === 0);

async function startNginx(t: ExecutionContext, upstream: string): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-nginx-'));
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const address = `127.0.0.1:${(probe.address() as AddressInfo).port}`;
  await once(probe.close(), 'close');
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  await writeFile(
    join(folder, 'nginx.conf'),
    `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
     http { access_log off; ${paths.join(' ')} server { listen ${address}; location / { proxy_pass ${upstream}; } } }`,
  );
  const nginx = spawn(NGINX!, ['-p', folder, '-c', 'nginx.conf'], { stdio: 'ignore' });
  t.teardown(async () => {
    nginx.kill('SIGKILL');
    await rm(folder, { recursive: true, force: true });
  });
  t.true(
    await waitUntil(
      () =>
        fetch(`http://${address}/healthz`).then(
          ({ ok }) => ok,
          () => false,
        ),
      60_000,
    ),
  );
  return `http://${address}`;
}

/** Reads the stream until it matches, then disconnects. */
async function readUntil(url: string, pattern: RegExp, lastId?: string): Promise<RegExpExecArray> {
  const response = await fetch(url, { headers: lastId === undefined ? {} : { 'last-event-id': lastId } });
  let text = '';
  for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    const match = pattern.exec(text);
    if (match !== null) return match;
  }
  throw new Error(`the stream ended without ${String(pattern)}: ${text}`);
}

const resumes = test.macro(async (t, route: 'direct' | 'nginx') => {
  t.timeout(120_000);
  const cluster = await sharedCluster();
  await using db = await cluster.connect();
  const gateway = await startGatewayProcess(t, cluster);
  const url = `${route === 'nginx' ? await startNginx(t, gateway.url) : gateway.url}/kv/sse/${route}/?watch`;
  const [, ...ids] = await readUntil(url, /^retry: \d+\nid: (\S+)\n\n: heartbeat\nid: (\S+)\n\n/);
  await db.put(`sse/${route}/missed`, 1);
  for (const id of ids) {
    const [, data] = await readUntil(url, /data: (.*)\n\n/, id);
    t.like(JSON.parse(data!), { key: `sse/${route}/missed`, value: 1 });
  }
});

test('an idle event stream resumes from its opening id and from a heartbeat', resumes, 'direct');
(NGINX === undefined ? test.skip : test)('an event stream passes through default nginx unbuffered', resumes, 'nginx');
