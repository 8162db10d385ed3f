import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { NGINX } from '../connections/nginx.js';

/** Runs nginx with a plain `proxy_pass` at `/`, any further locations and an unused zone `cache`. Resolves with its URL. */
export async function startHttpProxy(t: ExecutionContext, upstream: string, locations = ''): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-nginx-'));
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const address = `127.0.0.1:${(probe.address() as AddressInfo).port}`;
  await once(probe.close(), 'close');
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  await writeFile(
    join(folder, 'nginx.conf'),
    `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
     http { access_log off; ${paths.join(' ')} proxy_cache_path cache keys_zone=cache:1m;
       server { listen ${address}; ${locations} location / { proxy_pass ${upstream}; } } }`,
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
