import { InvalidArgumentError, Option, type Command } from 'commander';
import { readClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { requireNodePlatform } from '../../adapters/system/platform.js';
import { parseAddress, type HostPort } from '../../core/cluster-file/address.js';
import { toAddNodeChange, nodeNamed } from '../../core/cluster-file/topology.js';
import { addJsonOption, trimmed } from '../arguments.js';
import { clusterFileForJoin } from '../cluster/join-cluster-file.js';
import { changeMembers } from '../cluster/member-change.js';
import { withAdmin } from '../cluster/with-connection.js';
import { runNode } from '../node-process/run-node.js';
import { example, commandAction } from '../program.js';
import { runAsServer } from '../server-process.js';
import { exitOnStopSignal } from '../stop-signals.js';
import { EXIT, exitCodeOf, type ExitCode } from '../terminal/exit-codes.js';
import type { Output } from '../terminal/output.js';
import { memberTable } from './members/members.js';
import { invalidArgument } from '../../core/errors.js';

const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const;

const HELP_DETAILS = `
The node logs to standard error and to node.log in its data folder. Before using
--join, copy cluster.secret into the folder of --config, and with TLS also
certs/ca.pem and the node's own certificate and key. The cluster file is then
written there. Once the node has joined, it restarts with or without --join.`;

interface NodeOptions {
  readonly config: string;
  readonly join?: HostPort | undefined;
  readonly host?: string | undefined;
  readonly zone?: string | undefined;
  readonly id: string;
  readonly insecure?: boolean;
  readonly requireAuth?: boolean;
  readonly logLevel: (typeof LOG_LEVELS)[number];
}

export function setup(command: Command): void {
  addJsonOption(command)
    .requiredOption('--id <node>', "this node's id in the cluster file")
    .option('--config <file>', 'cluster file', 'cluster.json')
    .option('--join <host:port>', 'join a running cluster through the node at this address', parseHostPort)
    .option(
      '--host <host>',
      'with --join: the host at which peers reach this node (default: its address, or a name in its certificate)',
      trimmed,
    )
    .option('--zone <zone>', 'with --join: the zone of this node, required if the cluster has zones')
    .addOption(new Option('--log-level <level>', 'minimum level to log').choices(LOG_LEVELS).default('info'))
    .option('--insecure', 'accept other machines without TLS, and give every client full access until there are users')
    .option('--require-auth', 'require authentication even with --insecure')
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('node --config cluster.json --id n2', 'node --join 10.0.0.1:7401 --id n4'))
    .action(async (options: NodeOptions) => {
      await commandAction(node)(options, command);
      // An unfinished join would keep the process alive.
      if (options.join !== undefined) process.exit();
    });
}

async function node(options: NodeOptions, output: Output): Promise<ExitCode> {
  runAsServer();
  exitOnStopSignal();
  requireNodePlatform();
  const { config: configFile, join: at, host, zone, id, logLevel, insecure, requireAuth } = options;
  if (at === undefined && zone !== undefined)
    throw invalidArgument('--zone applies only with --join. Nothing was started. Set "zone" in the cluster file.');
  if (at !== undefined) await clusterFileForJoin({ at, host, zone, id, insecure, file: configFile });
  const running = await runNode({ configFile, id, logLevel, insecure, requireAuth });
  output.event({ node: running.id, pid: process.pid, address: running.address, http: running.http });
  let exitCode: ExitCode = EXIT.done;
  const onJoinFailure = async (error: unknown): Promise<void> => {
    output.failure(error);
    exitCode = exitCodeOf(error);
    if (await isOutsideCluster(configFile, id)) running.stop('the node could not join');
  };
  if (at !== undefined) join(configFile, id, output).catch(onJoinFailure);
  await running.ended;
  return exitCode;
}

/** Whether the members do not know the node. A member must keep running, because the cluster may need its vote. */
async function isOutsideCluster(configFile: string, id: string): Promise<boolean> {
  const nodes = await withAdmin({ cluster: configFile }, (admin) => admin.status()).catch(() => []);
  const reports = nodes.flatMap(({ report }) => (report?.node === id ? [] : (report ?? [])));
  return reports.length > 0 && reports.every(({ members }) => !Object.hasOwn(members.addresses, id));
}

/** Adds the node to the membership and waits for rebalancing. Safe to repeat, for example after a crash. */
async function join(configFile: string, id: string, output: Output): Promise<void> {
  const { topology } = (await readClusterFile(configFile))!;
  const change = toAddNodeChange(nodeNamed(topology, id));
  const members = await changeMembers(`join as ${id}`, change, { cluster: configFile }, output, { checkLinks: true });
  output.event({ node: id, ...members }, `${id} joined the cluster`, ...memberTable(members, output));
}

function parseHostPort(text: string): HostPort {
  const address = parseAddress(text.trim());
  if (address === undefined)
    throw new InvalidArgumentError('The value must be the address of a node, such as 10.0.0.1:7401.');
  return address;
}
