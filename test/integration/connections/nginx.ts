/** Runs nginx as a gRPC proxy on loopback, with the settings that docs/operations/deployment.md recommends. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { documentedBlock, withAddresses } from '../documented-proxies.js';
import { until } from '../../until.js';

export const NGINX = ['nginx', '/usr/sbin/nginx'].find((command) => spawnSync(command, ['-v']).status === 0);

export interface Nginx {
  /** The address at which nginx serves each upstream. */
  readonly addresses: readonly string[];
  /** Reloads nginx and waits until the old worker has exited, which it does once its clients have left. */
  reload(): Promise<void>;
  /** Stops nginx gracefully and waits until its clients have left. */
  quit(): Promise<void>;
}

/** `block` replaces the documented server block, and has the same example addresses. */
export async function startNginx(t: ExecutionContext, upstreams: readonly string[], block?: string): Promise<Nginx> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-nginx-'));
  const addresses = (await randomFreePorts(upstreams.length)).map((port) => `127.0.0.1:${port}`);
  const server = block ?? (await documentedBlock('operations/deployment.md', 'nginx'));
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  const servers = upstreams.map((upstream, at) =>
    withAddresses(server, { 8401: addresses[at]!, '10.0.0.1:7401': upstream }),
  );
  await writeFile(
    join(folder, 'nginx.conf'),
    `daemon off; pid nginx.pid; error_log stderr notice; events {}
     http { access_log off; ${paths.join(' ')} ${servers.join(' ')} }`,
  );
  const nginx = spawn(NGINX!, ['-p', folder, '-c', 'nginx.conf'], { stdio: ['ignore', 'ignore', 'pipe'] });
  const exited = once(nginx, 'exit');
  let log = '';
  nginx.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
  t.teardown(async () => {
    nginx.kill('SIGTERM');
    await exited;
    await rm(folder, { recursive: true, force: true });
  });
  await until(() => /start worker process \d+/.test(log), 'nginx has started');
  return {
    addresses,
    quit: () => {
      nginx.kill('SIGQUIT');
      return until(() => nginx.exitCode === 0, 'nginx has exited');
    },
    reload: () => {
      log = '';
      nginx.kill('SIGHUP');
      return until(() => /worker process \d+ exited with code 0/.test(log), 'the old nginx worker has exited');
    },
  };
}
