/** Makes the certificates of a cluster: an authority, one for each node, and one for each client. */
import { relative } from 'node:path';
import type { Command } from 'commander';
import { CERTIFICATE_FILES } from '../../../adapters/cluster-file/certificate-files.js';
import { CertificateFolder } from '../../../adapters/cluster-file/certificate-folder.js';
import { readClusterFile, writeClusterFile } from '../../../adapters/cluster-file/cluster-file.js';
import { hostOf } from '../../../core/cluster-file/address.js';
import type { Topology } from '../../../core/cluster-file/topology.js';
import { ROOT } from '../../../core/rights.js';
import { invalidArgument } from '../../../core/errors.js';
import { addCluster, wholeNumber, type ClusterOptions } from '../../arguments.js';
import { clusterPath } from '../../../adapters/cluster-file/cluster-path.js';
import { FOLDER_DEFAULT } from '../../cluster/located-cluster.js';
import { example, perform } from '../../program.js';
import type { Output } from '../../terminal/output.js';

interface CertsOptions extends ClusterOptions {
  readonly days: number;
}

interface CreateOptions extends CertsOptions {
  readonly for?: readonly string[];
}

const DAYS_DEFAULT = 365;
const DAYS_MAX = 3_650;
const LATER = `
They lie in the folder certs beside the cluster file, which names them from then on. A machine needs ca.pem, the
certificate and the key of its own node, and those of the clients that run there; never ca.key. Nodes notice new ones
by themselves.`;

export function setup(command: Command): void {
  const create = part(command, 'create', 'make an authority, a certificate for each node, and one for a first client');
  create
    .option(
      '--for <host,…>',
      'the hosts at which the nodes n1, n2, … are reached (default: those in the cluster file)',
      (text) => text.split(',').map((host) => host.trim()),
    )
    .action(perform(createAll));
  part(command, 'client <name>', 'make a certificate for a client, which names its user').action(perform(addClient));
  part(command, 'renew', 'sign all certificates anew, for the same keys; nothing has to be restarted').action(
    perform(renew),
  );
  command
    .addHelpText('after', LATER)
    .addHelpText('after', example('certs create --for 10.0.0.1,10.0.0.2,10.0.0.3', 'certs client ada', 'certs renew'));
}

function part(command: Command, line: string, about: string): Command {
  const days = wholeNumber(1, DAYS_MAX);
  return addCluster(command.command(line).description(about)).option(
    '--days <number>',
    'that they hold',
    days,
    DAYS_DEFAULT,
  );
}

async function createAll(options: CreateOptions, output: Output): Promise<void> {
  const file = pathOf(options);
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
    `wrote ${shown}: an authority, ${[...nodes.keys()].join(', ')}, and ${ROOT}, the first client, who may do everything`,
    cluster === undefined
      ? 'The cluster file that `npx fulcrum init` writes beside it names them.'
      : `${relative('', file)} names them. Nodes that run without TLS have to be stopped and started.`,
    `Keep ${shown}/ca.key where no node runs: whoever has it can make certificates.`,
  );
}

async function addClient(name: string, options: CertsOptions, output: Output): Promise<void> {
  const file = pathOf(options);
  const folder = new CertificateFolder(file);
  const isNode = (await readClusterFile(file))?.topology.nodes.some(({ id }) => id === name) === true;
  const problem = /^[\w][\w.@-]{0,63}$/.test(name) && name !== 'ca' ? undefined : 'is no name for a user';
  const taken = isNode || folder.has(name) ? 'has a certificate already' : undefined;
  if (problem !== undefined || taken !== undefined) {
    throw invalidArgument(`${JSON.stringify(name)} ${problem ?? taken}. Nothing was changed.`);
  }
  await folder.addClient(name, options.days);
  const at = `${relative('', folder.path)}/${name}`;
  output.result({ name, cert: `${at}.pem`, key: `${at}.key` }, `wrote ${at}.pem and ${at}.key`);
}

async function renew(options: CertsOptions, output: Output): Promise<void> {
  const renewed = await new CertificateFolder(pathOf(options)).renew(options.days);
  output.result(
    { renewed },
    `renewed ${renewed.join(', ')}: copy each to where it is used, nothing has to be restarted`,
  );
}

function pathOf(options: ClusterOptions): string {
  return clusterPath(options.cluster ?? FOLDER_DEFAULT);
}

/** The hosts at which clients and the other nodes reach each node, by its id. */
function hostsOf(topology: Topology | undefined, given: readonly string[] | undefined): Map<string, string[]> {
  const ids = topology?.nodes.map(({ id }) => id) ?? given?.map((_, index) => `n${index + 1}`);
  if (ids === undefined || (given !== undefined && given.length !== ids.length)) {
    const message =
      ids === undefined
        ? 'There is no cluster file here: say at which hosts the nodes are reached, --for 10.0.0.1,10.0.0.2,10.0.0.3.'
        : `The cluster file has ${ids.length} nodes, ${ids.join(', ')}, and --for names ${given!.length} hosts.`;
    throw invalidArgument(`${message} Nothing was changed.`);
  }
  return new Map(ids.map((id, index) => [id, [...(given ? [given[index]!] : []), ...inFile(topology, id)]]));
}

function inFile(topology: Topology | undefined, id: string): string[] {
  const dialled = topology?.nodes.map(({ dial = {} }) => dial[id]) ?? [];
  const own = topology?.nodes
    .filter((node) => node.id === id)
    .flatMap(({ address, advertise }) => [address, advertise]);
  return [...(own ?? []), ...dialled].filter((address) => address !== undefined).map(hostOf);
}
