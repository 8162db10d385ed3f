/** `fulcrum certs`: creates and renews a cluster's CA, node and client certificates. */
import { isIP } from 'node:net';
import { relative } from 'node:path';
import type { Command } from 'commander';
import { CERTIFICATE_FILES } from '../../../adapters/cluster-file/certificate-files.js';
import { CertificateFolder } from '../../../adapters/cluster-file/certificate-folder.js';
import { readClusterFile, writeClusterFile } from '../../../adapters/cluster-file/cluster-file.js';
import { hostOf } from '../../../core/cluster-file/address.js';
import type { Topology } from '../../../core/cluster-file/topology.js';
import { ROOT } from '../../../core/access/permissions.js';
import { invalidArgument } from '../../../core/errors.js';
import { addClusterOptions, integerParser, type ClusterOptions } from '../../arguments.js';
import { clusterPath } from '../../../adapters/cluster-file/cluster-path.js';
import { FOLDER_DEFAULT } from '../../cluster/locate-cluster.js';
import { example, commandAction } from '../../program.js';
import type { Output } from '../../terminal/output.js';

interface CertsOptions extends ClusterOptions {
  readonly days: number;
}

interface CreateOptions extends CertsOptions {
  readonly for?: readonly string[];
}

const DAYS_DEFAULT = 365;
const DAYS_MAX = 3_650;
const DNS_NAME = /^(\*\.)?[\w-]+(\.[\w-]+)*\.?$/;
const HELP_DETAILS = `
Certificates are written to certs/ next to the cluster file, which is updated to
use them. Each machine needs ca.pem and the certificates and keys of its own
node and clients. Never copy ca.key to a node. Nodes reload renewed certificates
automatically.`;

export function setup(command: Command): void {
  const create = subcommand(
    command,
    'create',
    'create a CA, a certificate for each node and a root client certificate',
  );
  create
    .option('--for <host,…>', 'host of each node, in order (default: from the cluster file)', (text) =>
      text.split(',').map((host) => host.trim()),
    )
    .addHelpText('after', example('certs create', 'certs create --for 10.0.0.1,10.0.0.2,10.0.0.3'))
    .action(commandAction(createCertificates));
  subcommand(command, 'client <name>', 'create a client certificate for a user')
    .addHelpText('after', example('certs client ada --days 90'))
    .action(commandAction(createClientCert));
  subcommand(command, 'renew', 'renew all certificates with their existing keys; no restart is needed')
    .addHelpText('after', example('certs renew --cluster cluster.json'))
    .action(commandAction(renew));
  command
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('certs create --for 10.0.0.1,10.0.0.2,10.0.0.3', 'certs client ada', 'certs renew'));
}

function subcommand(command: Command, line: string, about: string): Command {
  const days = integerParser(1, DAYS_MAX);
  return addClusterOptions(command.command(line).description(about)).option(
    '--days <number>',
    'number of days for which the certificates are valid',
    days,
    DAYS_DEFAULT,
  );
}

async function createCertificates(options: CreateOptions, output: Output): Promise<void> {
  const file = clusterFilePath(options);
  const cluster = await readClusterFile(file);
  const nodes = hostsOf(cluster?.topology, options.for);
  const folder = new CertificateFolder(file);
  await folder.authority(`${cluster?.topology.name ?? 'fulcrum'} authority`);
  for (const [id, hosts] of nodes) await folder.addNode(id, hosts, options.days);
  if (!folder.has(ROOT)) await folder.addClient(ROOT, options.days);
  const isNamed = cluster?.topology.tls !== undefined;
  if (cluster !== undefined && !isNamed) await writeClusterFile(file, { ...cluster.topology, tls: CERTIFICATE_FILES });
  const shown = relative('', folder.path);
  output.result(
    { folder: folder.path, nodes: Object.fromEntries(nodes), client: ROOT },
    `wrote ${shown}: a CA and certificates for ${[...nodes.keys()].join(', ')} and ${ROOT} (a client with full access)`,
    cluster === undefined
      ? 'Run `npx fulcrum init` next to the certs folder to write a cluster file that uses these certificates.'
      : `${relative('', file)} uses these certificates. Stop and start any nodes that are running without TLS.`,
    `Keep ${shown}/ca.key off the nodes' machines: anyone who has it can issue certificates.`,
  );
}

async function createClientCert(name: string, options: CertsOptions, output: Output): Promise<void> {
  const file = clusterFilePath(options);
  const folder = new CertificateFolder(file);
  const isNode = (await readClusterFile(file))?.topology.nodes.some(({ id }) => id === name) === true;
  const problem = /^[\w][\w.@-]{0,63}$/.test(name) && name !== 'ca' ? undefined : 'is not a valid user name';
  const taken = isNode || folder.has(name) ? 'already has a certificate' : undefined;
  if (problem !== undefined || taken !== undefined) {
    throw invalidArgument(`${JSON.stringify(name)} ${problem ?? taken}. Nothing was changed.`);
  }
  await folder.addClient(name, options.days);
  const at = `${relative('', folder.path)}/${name}`;
  output.result({ name, cert: `${at}.pem`, key: `${at}.key` }, `wrote ${at}.pem and ${at}.key`);
}

async function renew(options: CertsOptions, output: Output): Promise<void> {
  const renewed = await new CertificateFolder(clusterFilePath(options)).renew(options.days);
  output.result(
    { renewed },
    `renewed ${renewed.join(', ')}: copy each certificate to the machine that uses it; no restart is needed`,
  );
}

function clusterFilePath(options: ClusterOptions): string {
  return clusterPath(options.cluster ?? FOLDER_DEFAULT);
}

/** Maps each node ID to the hosts at which clients and peers reach that node. */
function hostsOf(topology: Topology | undefined, given: readonly string[] | undefined): Map<string, string[]> {
  const ids = topology?.nodes.map(({ id }) => id) ?? given?.map((_, index) => `n${index + 1}`);
  if (ids === undefined || (given !== undefined && given.length !== ids.length)) {
    const message =
      ids === undefined
        ? "There is no cluster file here. List the nodes' hosts, such as --for 10.0.0.1,10.0.0.2,10.0.0.3."
        : `The cluster file has ${ids.length} nodes (${ids.join(', ')}), but --for lists ${given!.length} hosts.`;
    throw invalidArgument(`${message} Nothing was changed.`);
  }
  const invalid = given?.find((host) => isIP(host) === 0 && !DNS_NAME.test(host));
  if (invalid !== undefined) {
    const remedy = 'List IP addresses or ASCII host names, without ports.';
    throw invalidArgument(`${JSON.stringify(invalid)} in --for is not a host. Nothing was changed. ${remedy}`);
  }
  return new Map(
    ids.map((id, index) => [id, [...(given ? [given[index]!] : []), ...hostsInClusterFile(topology, id)]]),
  );
}

function hostsInClusterFile(topology: Topology | undefined, id: string): string[] {
  const dialled = topology?.nodes.map(({ dial = {} }) => dial[id]) ?? [];
  const own = topology?.nodes
    .filter((node) => node.id === id)
    .flatMap(({ address, advertise }) => [address, advertise]);
  return [...(own ?? []), ...dialled].filter((address) => address !== undefined).map(hostOf);
}
