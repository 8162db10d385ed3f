import type { Command } from 'commander';
import { AdminPool } from '../../adapters/grpc/admin/admin-pool.js';
import { messageOf, permanentRefusal } from '../../core/errors.js';
import { isLoopback } from '../../core/access/insecure-bind.js';
import { addConnectionOptions, integerParser, type NodesOptions, trimmed } from '../arguments.js';
import { checkSecureBind } from '../cluster/insecure-bind-check.js';
import { loadServerTls, usesClusterFile } from '../cluster/locate-cluster.js';
import { locateObservedNodes } from '../cluster/observed-nodes.js';
import { attachToCluster } from '../console/console-target.js';
import { serveConsole, type RunningConsole } from '../console/start-console.js';
import { example, commandAction } from '../program.js';
import { runAsServer } from '../server-process.js';
import { waitForStopSignal } from '../stop-signals.js';
import type { Output } from '../terminal/output.js';

interface ConsoleOptions extends NodesOptions {
  readonly host: string;
  readonly port?: number | undefined;
  readonly insecure?: boolean | undefined;
}

export function setup(command: Command): void {
  addConnectionOptions(command, 'of one or more nodes, instead of a cluster file')
    .option('--port <port>', 'port of the console (default: the first free port from 7600)', integerParser(0, 65_535))
    .option('--host <host>', 'host name or address to listen on', trimmed, '127.0.0.1')
    .option('--insecure', 'let other machines use the console without TLS')
    .addHelpText('after', example('console', 'console --nodes db1:7401 --port 8080', 'console --cluster prod --json'))
    .addHelpText('after', '\nTo connect as a user, set FULCRUM_URL to fulcrum://NAME:SECRET@HOST:PORT/?tls=FOLDER.')
    .action(commandAction(runConsole));
}

async function runConsole(options: ConsoleOptions, output: Output): Promise<void> {
  runAsServer();
  const { host, port } = options;
  const observed = await locateObservedNodes(options);
  const { credentials } = observed;
  const tls = !isLoopback(host) && usesClusterFile(options) ? await loadServerTls(options) : undefined;
  // Remote visitors always need the console's token, whether or not the cluster has users.
  checkSecureBind('The console', options, tls !== undefined, false);
  const pool = new AdminPool(credentials);
  try {
    const source = await attachToCluster(pool, observed);
    const running = await serveConsole({ source, credentials, isStandalone: true, host, port, tls }).catch(
      explainListenError,
    );
    const stopped = waitForStopSignal();
    if (tls === undefined) output.exposed('The console', host, 'read and change keys with an intercepted token');
    announce(running, output);
    await stopped;
    await running.close();
  } finally {
    pool.close();
  }
}

function explainListenError(error: NodeJS.ErrnoException): never {
  if (error.syscall !== 'listen' && error.syscall !== 'getaddrinfo') throw error;
  const message = `The console cannot listen (${messageOf(error)}). Nothing was started. Choose another --port or --host.`;
  throw permanentRefusal('UNAVAILABLE', message, error);
}

function announce({ url, target: { name, nodes, local } }: RunningConsole, output: Output): void {
  const faults = { processes: local !== undefined, links: local?.proxyUrl !== undefined };
  if (nodes.length === 0)
    output.warning('This user is not an administrator, so the console shows only the key browser.');
  output.result(
    { console: url, cluster: name, nodes: nodes.map(({ id }) => id), faults },
    `${output.style.bold('Console')} for ${name}: ${url}`,
    'It writes no keys unless you edit one or turn on the demo load. Ctrl-C stops only the console.',
  );
}
