import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { basename, dirname, relative, resolve } from 'node:path';
import type { Command } from 'commander';
import { describeShape, isLocal } from '../../../cluster/planned-topology.js';
import { CLUSTER_FILE, writeClusterFile, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { CERTIFICATE_FILES } from '../../adapters/cluster-file/certificate-files.js';
import { SECRET_FILE } from '../../adapters/cluster-file/cluster-secret.js';
import { exists } from '../../adapters/disk/private-files.js';
import { formatAddress, parseAddress, type HostPort } from '../../core/cluster-file/address.js';
import { parseTopology, type NodeTopology, type Topology } from '../../core/cluster-file/topology.js';
import { GRPC_PORT_FIRST, HTTP_PORT_FIRST, NODES_MAX } from '../../core/defaults.js';
import { invalidArgument } from '../../core/errors.js';
import type { Policy } from '../../core/policy.js';
import { addJsonOption, parsePolicy, integerParser } from '../arguments.js';
import { listenFieldFor } from '../cluster/bind-host.js';
import { membersCopyOf } from '../node-process/member-directory.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';
import { checkZones, zoneAt } from '../../../cluster/planned-zones.js';

interface InitOptions {
  readonly file: string;
  readonly name?: string | undefined;
  readonly policy?: Policy | undefined;
  readonly zones?: string | undefined;
  readonly replicas?: number | undefined;
}

const HELP_DETAILS = `
If certs/ca.pem is next to the file, the cluster uses that CA. To restore a
backup and keep its clients' certificates valid, first copy the old certs/ there.`;

export function setup(command: Command): void {
  addJsonOption(command.argument('<hosts...>', 'a host or host:port for each node, optionally followed by =ZONE'))
    .option('--file <file>', 'cluster file to write', 'cluster.json')
    .option('--name <name>', 'cluster name (default: "cluster-" and a random suffix)')
    .option('--replicas <number>', 'replicas per key (default: 3)', integerParser(1, NODES_MAX))
    .option('--zones <names>', 'comma-separated zones, assigned to the hosts in turn')
    .option('--policy <policy>', 'consistency policy: PC/EC, PC/EL, PA/EC or PA/EL (default: PC/EC)', parsePolicy)
    .addHelpText('after', HELP_DETAILS)
    .addHelpText(
      'after',
      example(
        'init db1 db2 db3',
        'init db1=eu db2=us db3=ap',
        'init 10.0.0.1:7401 10.0.0.2:7401 10.0.0.3:7401 --name shop',
      ),
    )
    .action(commandAction(init));
}

/** Writes a cluster file with one node per host or host:port. Never overwrites an existing file. */
async function init(hosts: readonly string[], options: InitOptions, output: Output): Promise<void> {
  const file = resolve(options.file);
  const tls = exists(resolve(dirname(file), CERTIFICATE_FILES.ca)) ? CERTIFICATE_FILES : undefined;
  const topology = { ...topologyOf(hosts, options, schemaFor(file)), ...(tls === undefined ? {} : { tls }) };
  if (exists(file)) {
    const message = `${options.file} already exists and was not changed. Choose another file with --file.`;
    throw invalidArgument(message);
  }
  // The new cluster may have the name and the secret of one whose members were saved here.
  for (const { id } of topology.nodes) await rm(membersCopyOf(file, id), { force: true });
  const cluster = await writeClusterFile(file, topology);
  output.result(
    { file, cluster: topology },
    `wrote ${options.file}: cluster ${topology.name} of ${describeShape(topology)}`,
    '',
    ...nextSteps(cluster, options.file).map((line) => `  ${line}`.trimEnd()),
  );
}

function topologyOf(hosts: readonly string[], options: InitOptions, $schema: string | undefined): Topology {
  const { name = `cluster-${randomBytes(3).toString('hex')}`, policy, replicas } = options;
  const zones = options.zones?.split(',').map((zone) => zone.trim());
  if (zones !== undefined) checkZones([...new Set(zones)], hosts.length);
  const nodes: Omit<NodeTopology, 'folder'>[] = [];
  for (const argument of hosts) {
    const [, zone = zoneAt(zones, nodes.length)] = argument.split(/=(.*)/s);
    const { host, port } = addressOf(argument, (free) => nodes.every(({ address }) => address !== free));
    nodes.push({
      id: `n${nodes.length + 1}`,
      zone,
      address: formatAddress({ host, port }),
      http: formatAddress({ host, port: httpPortOf(port) }),
      listen: listenFieldFor(host),
    });
  }
  return parseTopology({ $schema, name, policy, replicas, nodes });
}

/** Parses the host or host:port before any =ZONE. A bare host gets the first gRPC port that no other node on that host uses. */
function addressOf(argument: string, isFree: (address: string) => boolean): HostPort {
  const text = argument.split('=', 1)[0]!.trim();
  const given = parseAddress(text);
  if (given !== undefined) return given;
  const host = parseAddress(formatAddress({ host: text.replace(/^\[|\]$/g, ''), port: GRPC_PORT_FIRST }))?.host;
  if (host === undefined) {
    const message = `${JSON.stringify(argument)} is not a valid host. Use a form such as db1, 10.0.0.1 or db1:7401.`;
    throw invalidArgument(message);
  }
  let port = GRPC_PORT_FIRST;
  while (!isFree(formatAddress({ host, port }))) port += 1;
  return { host, port };
}

/** Derives the HTTP port from the gRPC port, using the offset between the default ports. */
function httpPortOf(port: number): number {
  const distance = HTTP_PORT_FIRST - GRPC_PORT_FIRST;
  return port + distance <= 65_535 ? port + distance : port - distance;
}

/** Returns the relative `$schema` path for editors, if fulcrum-kv can be resolved from the file's folder. */
function schemaFor(file: string): string | undefined {
  try {
    const schema = createRequire(file).resolve('fulcrum-kv/cluster.schema.json');
    return `./${relative(dirname(file), schema).replaceAll('\\', '/')}`.replace(/^\.\/\.\.\//, '../');
  } catch {
    return undefined;
  }
}

function nextSteps({ file, topology }: ClusterFile, shown: string): string[] {
  const create = `npx fulcrum certs create --cluster ${shown}`;
  const existingAuthority =
    topology.tls === undefined
      ? []
      : [
          'The cluster uses the CA in certs/, so its client certificates stay valid.',
          `For new nodes or hosts, keeping the CA and all keys   ${create}`,
          '',
        ];
  if (isLocal(topology) && basename(file) === CLUSTER_FILE) {
    return [...existingAuthority, `Start it   npx fulcrum up --folder ${relative('', dirname(file)) || '.'}`];
  }
  const width = Math.max(...topology.nodes.map(({ address }) => address.length));
  return [
    ...existingAuthority,
    `Copy the cluster file and ${SECRET_FILE} to every machine, and start that machine's node:`,
    ...topology.nodes.map(
      ({ id, address }) => `${address.padEnd(width)}   npx fulcrum node --config ${basename(file)} --id ${id}`,
    ),
    '',
    `Then, from any machine   npx fulcrum status --cluster ${shown}`,
    topology.tls === undefined
      ? `Before starting, create certificates   ${create}`
      : 'Each machine needs certs/ca.pem, the certificate and key of its node, and those of its clients.',
  ];
}
