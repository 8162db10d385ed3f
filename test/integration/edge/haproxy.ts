/** Runs HAProxy in front of a test cluster. .ci/run installs the Debian package. */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect as dial } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import type { LocalCluster } from '../../../cluster/index.js';
import { documentedBlock, withAddresses } from '../documented-proxies.js';
import { until } from '../../until.js';

export const HAS_HAPROXY = spawnSync('haproxy', ['-v']).status === 0;

/** `tcp` balances connections (L4). `http` balances individual gRPC calls (L7). */
export type Balancing = 'tcp' | 'http';

export interface Haproxy {
  /** The host:port that HAProxy listens on. */
  readonly address: string;
  stop(): Promise<void>;
}

/** Returns the documented configuration with the addresses of a three-node cluster. */
async function configOf(mode: Balancing, port: number, { nodes }: LocalCluster): Promise<string> {
  const addresses: Record<string, string> = { '*:7400': `127.0.0.1:${port}` };
  for (const [at, { address, http }] of nodes.entries())
    addresses[`10.0.0.${at + 1}:7401 check port 7501`] = `${address} check port ${http.split(':')[1]}`;
  return withAddresses(await documentedBlock('operations/deployment.md', 'haproxy', `mode ${mode}`), addresses);
}

/** Starts HAProxy and resolves once it accepts connections. */
export async function startHaproxy(mode: Balancing, cluster: LocalCluster): Promise<Haproxy> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-haproxy-'));
  const [port] = await randomFreePorts(1);
  const file = join(folder, 'haproxy.cfg');
  await writeFile(file, await configOf(mode, port!, cluster));
  const child = spawn('haproxy', ['-db', '-f', file], { stdio: ['ignore', 'ignore', 'pipe'] });
  const said: string[] = [];
  child.stderr.on('data', (chunk: Buffer) => said.push(chunk.toString()));
  const ended = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  await until(() => {
    if (child.exitCode !== null) throw new Error(`HAProxy did not start: ${said.join('')}`);
    return listens(port!);
  }, 'HAProxy listens');
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await ended;
    await rm(folder, { recursive: true, force: true });
  };
  return { address: `127.0.0.1:${port}`, stop };
}

function listens(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = dial(port, '127.0.0.1');
    socket.once('connect', () => resolve(true)).once('error', () => resolve(false));
    socket.once('close', () => socket.destroy());
    socket.once('connect', () => socket.end());
  });
}
