/** The server commands neither wait for the readers of their output nor end with them or with their terminal. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { getJson } from '../../../cluster/processes/http-json.js';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { namedPipe } from '../../adapters/system/named-pipe.js';
import { until } from '../../until.js';
import { CLI, workFolder } from './run-cli.js';

const OUTPUTS: Record<string, (t: ExecutionContext) => number> = {
  'a full pipe': (t) => {
    const pipe = namedPipe(t);
    pipe.fill();
    return openSync(pipe.path, 'w');
  },
  'a closed pipe': (t) => {
    const pipe = namedPipe(t);
    const output = openSync(pipe.path, 'w');
    pipe.closeReader();
    return output;
  },
  'a full disk': () => openSync('/dev/full', 'w'),
};

/** Whether the server answers. Every server rejects these bytes, and the balancer passes on a node's answer. */
function answers(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => socket.write('GET / HTTP/1.1\r\n\r\n'));
    socket.on('data', () => (resolve(true), socket.destroy()));
    socket.on('error', () => undefined).on('close', () => resolve(false));
  });
}

for (const [title, open] of Object.entries(OUTPUTS))
  test.serial(`with ${title} as output, each server works after SIGHUP and stops on SIGTERM`, async (t) => {
    const folder = await workFolder(t);
    const [grpc, http, ...ports] = (await randomFreePorts(6)) as [number, number, ...number[]];
    const node = { id: 'n1', address: `127.0.0.1:${grpc}`, http: `127.0.0.1:${http}` };
    await writeFile(join(folder, 'cluster.json'), JSON.stringify({ name: 'c', nodes: [node] }));
    const output = open(t);
    t.teardown(() => closeSync(output));
    const servers: ChildProcess[] = [];
    const start = async (args: readonly string[], isUp: () => Promise<boolean>): Promise<void> => {
      const server = spawn('nohup', [process.execPath, CLI, ...args], {
        cwd: folder,
        stdio: ['ignore', output, output],
      });
      t.teardown(() => server.kill('SIGKILL'));
      servers.unshift(server);
      const isSettled = async (): Promise<boolean> => (server.exitCode ?? server.signalCode) !== null || isUp();
      await until(isSettled);
      server.kill('SIGHUP');
      await until(isSettled);
    };

    await start(['node', '--id', 'n1', '--json'], async () => (await getJson(node.http, '/readyz'))?.status === 200);
    for (const [at, command] of ['gateway', 'redis', 'balance', 'console'].entries())
      await start([command, '--cluster', 'cluster.json', '--port', String(ports[at])], () => answers(ports[at]!));
    for (const port of ports) t.true(await answers(port));
    if (title !== 'a full pipe')
      for (const port of [http, ports[0]])
        t.regex(
          await (await fetch(`http://127.0.0.1:${port}/metrics`)).text(),
          /\nfulcrum_log_lines_dropped_total [1-9]/,
        );

    for (const server of servers) {
      t.like(server, { exitCode: null, signalCode: null }, server.spawnargs[3]);
      server.kill('SIGTERM');
      t.deepEqual(await once(server, 'exit'), [0, null], server.spawnargs[3]);
    }
  });
