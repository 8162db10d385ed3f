/** `fulcrum certs`: creates and renews a cluster's CA, node and client certificates. */
import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { relative } from 'node:path';
import type { Command } from 'commander';
import { CERTIFICATE_FILES } from '../../../adapters/cluster-file/certificate-files.js';
import {
  CertificateFolder,
  certifiedHosts,
  type IssuedCertificate,
} from '../../../adapters/cluster-file/certificate-folder.js';
import { CLUSTER_FILE, readClusterFile, writeClusterFile } from '../../../adapters/cluster-file/cluster-file.js';
import { clusterPath } from '../../../adapters/cluster-file/cluster-path.js';
import { SECRET_FILE } from '../../../adapters/cluster-file/cluster-secret.js';
import { hostOf } from '../../../core/cluster-file/address.js';
import { NAME_PATTERN } from '../../../core/cluster-file/schema.js';
import type { Topology } from '../../../core/cluster-file/topology.js';
import { ROOT } from '../../../core/access/permissions.js';
import { invalidArgument } from '../../../core/errors.js';
import { addClusterOptions, integerParser, type ClusterOptions } from '../../arguments.js';
import { clusterFilePath, FOLDER_DEFAULT } from '../../cluster/locate-cluster.js';
import { example, commandAction } from '../../program.js';
import { EXIT, type ExitCode } from '../../terminal/exit-codes.js';
import type { Output } from '../../terminal/output.js';

interface CertsOptions extends ClusterOptions {
  readonly days: number;
  readonly for?: readonly string[];
  readonly newKey?: boolean;
}

const DAYS_DEFAULT = 365;
const DAYS_MAX = 3_650;
const DNS_NAME = /^(\*\.)?[\w-]+(\.[\w-]+)*\.?$/;
const HELP_DETAILS = `
Certificates are written to certs/ next to the cluster file, which is updated to
use them. Each machine needs ca.pem and the certificates and keys of its own
node and clients. Never copy ca.key to a node. Nodes reload renewed certificates
automatically. Only --new-key replaces a private key file.`;
const CREATE_DETAILS = `
Keeps an existing CA, all existing keys and the hosts that a node's certificate
already has. A node whose key is not in certs/ gets a new one. To remove a host,
or to certify a key that is only on its node, use "certs node".`;
const NEW_KEY_HELP = 'replace the private key; the old certificate stays valid until it expires';

export function setup(command: Command): void {
  const create = subcommand(
    command,
    'create',
    'create a CA, a certificate for each node and a root client certificate',
  );
  create
    .option('--for <host,…>', 'host of each node, in order (default: from the cluster file)', splitHosts)
    .addHelpText('after', CREATE_DETAILS)
    .addHelpText('after', example('certs create', 'certs create --for 10.0.0.1,10.0.0.2,10.0.0.3'))
    .action(commandAction(createCertificates));
  subcommand(command, 'node <id>', "create a new node's certificate, or change a node's hosts")
    .option('--for <host,…>', 'all hosts of the node (default: from the cluster file and its certificate)', splitHosts)
    .option('--new-key', NEW_KEY_HELP)
    .addHelpText('after', example('certs node n4 --for db4,10.0.0.4', 'certs node n2 --new-key'))
    .action(commandAction(createNodeCert));
  subcommand(command, 'client <name>', 'create a client certificate for a user')
    .option('--new-key', NEW_KEY_HELP)
    .addHelpText('after', example('certs client ada --days 90'))
    .action(commandAction(createClientCert));
  subcommand(command, 'renew', 'renew all certificates with their existing keys; no restart is needed')
    .addHelpText('after', example('certs renew --cluster cluster.json'))
    .action(commandAction(renew));
  command
    .addHelpText('after', HELP_DETAILS)
    .addHelpText(
      'after',
      example(
        'certs create --for 10.0.0.1,10.0.0.2,10.0.0.3',
        'certs node n4 --for 10.0.0.4',
        'certs client ada',
        'certs renew',
      ),
    );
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

/**
 * Returns the cluster file beside which the certificates lie. Unless it is named, ./cluster.json counts only if it is
 * Fulcrum's and already has a CA.
 */
async function fileWithCertificates(options: CertsOptions, output: Output): Promise<string> {
  const file = clusterFilePath(options);
  if (options.cluster !== undefined || file !== CLUSTER_FILE) return file;
  const folder = new CertificateFolder(file);
  // A cluster file with a mistake in it is recognized by the files beside it.
  const isFulcrums =
    existsSync(SECRET_FILE) || folder.has(ROOT) || (await readClusterFile(file).then(Boolean, () => false));
  if (isFulcrums && (folder.has('ca') || folder.has('ca', 'key'))) return file;
  if (isFulcrums)
    output.warning(`This command uses ${FOLDER_DEFAULT}. For the cluster in ${file}, add --cluster ${file}.`);
  return clusterPath(FOLDER_DEFAULT);
}

async function createCertificates(options: CertsOptions, output: Output): Promise<void> {
  // Without --for, only a cluster file can supply the hosts.
  const file = options.for === undefined ? clusterFilePath(options) : await fileWithCertificates(options, output);
  const topology = (await readClusterFile(file))?.topology;
  const nodes = hostsOf(topology, options.for);
  const folder = new CertificateFolder(file);
  const keyOf = (name: string): { newKey: boolean } => ({ newKey: !folder.has(name, 'key') });
  const missingKeys = [...nodes.keys()].filter((id) => folder.has(id) && !folder.has(id, 'key'));
  // Check all files before writing any. The cluster file may predate a node's move, so no host is dropped.
  for (const [id, hosts] of nodes)
    nodes.set(id, [...new Set([...hosts, ...(await folder.inspect(id, 'node', keyOf(id))).hosts])]);
  const isNewAuthority = !folder.has('ca');
  const needsRoot = !nodes.has(ROOT) && (isNewAuthority || !folder.has(ROOT));
  if (needsRoot) await folder.inspect(ROOT, 'client');

  await folder.authority(`${topology?.name ?? 'fulcrum'} authority`);
  const issued: IssuedCertificate[] = [];
  for (const [id, hosts] of nodes) issued.push(await folder.addNode(id, hosts, options.days, keyOf(id)));
  if (needsRoot) issued.push(await folder.addClient(ROOT, options.days));
  const usage = await enableTls(file, topology);
  const shown = relative('', folder.path);
  output.result(
    { folder: folder.path, nodes: Object.fromEntries(nodes), client: ROOT, newAuthority: isNewAuthority, issued },
    isNewAuthority
      ? `wrote ${shown}/ca.pem and ${shown}/ca.key: a new CA`
      : `kept the CA in ${shown}, so its certificates stay valid`,
    ...issued.map((one) => describeIssued(shown, one)),
    "Copy each node's certificate to its machine, with ca.pem and the node's key if they are not there yet.",
    usage,
    `Keep ca.key and ${ROOT}.key off the nodes' machines: ca.key issues certificates, and ${ROOT}.key gives full access.`,
  );
  for (const one of issued) warnOfKey(one, output);
  warnOfMissingKeys(folder, missingKeys, output);
  if (nodes.has(ROOT)) output.warning(`Node ${ROOT} shares its certificate and key with the user ${ROOT}.`);
  const others = (await folder.names()).filter((name) => !issued.some((one) => one.name === name));
  if (isNewAuthority && others.length > 0)
    output.warning(`The new CA has not signed ${others.join(', ')}. To sign them, run: npx fulcrum certs renew`);
}

function warnOfMissingKeys(folder: CertificateFolder, nodes: readonly string[], output: Output): void {
  const shown = relative('', folder.path);
  for (const id of nodes)
    output.warning(
      `${shown}/${id}.key was missing, so ${id} has a new key. Copy both ${id}.pem and ${id}.key to its machine, ` +
        'because the new certificate does not work with the old key.',
    );
  if (!folder.has(ROOT, 'key'))
    output.warning(`${shown}/${ROOT}.key is missing. If it is lost, run: npx fulcrum certs client ${ROOT} --new-key`);
}

/** Adds the `tls` section to a cluster file that has none. Returns the user's next step. */
async function enableTls(file: string, topology: Topology | undefined): Promise<string> {
  if (topology === undefined)
    return 'Run `npx fulcrum init` next to the certs folder to write a cluster file that uses these certificates.';
  if (topology.tls !== undefined) return `${relative('', file)} already has a "tls" section and was not changed.`;
  await writeClusterFile(file, { ...topology, tls: CERTIFICATE_FILES });
  return `${relative('', file)} uses these certificates. Stop and start any nodes that are running without TLS.`;
}

async function createNodeCert(id: string, options: CertsOptions, output: Output): Promise<void> {
  const file = await fileWithCertificates(options, output);
  const topology = (await readClusterFile(file))?.topology;
  const listed = hostsInClusterFile(topology, id);
  if (listed.length === 0) checkNewNodeId(id);
  checkHosts(options.for);
  const folder = new CertificateFolder(file);
  const hosts = options.for ?? [...listed, ...(await folder.inspect(id, 'node', options)).hosts];
  if (hosts.length === 0 && !folder.has(id)) {
    const remedy = `List its hosts: npx fulcrum certs node ${id} --for HOST`;
    throw invalidArgument(`Node ${id} is not in ${relative('', file)}. Nothing was changed. ${remedy}`);
  }
  const issued = await folder.addNode(id, [...hosts, ...sharedHostName(topology)], options.days, options);
  reportIssued(folder, issued, output);
  const uncovered = certifiedHosts(listed).filter((host) => !issued.hosts.includes(host));
  if (uncovered.length > 0)
    output.note(
      `${relative('', file)} lists ${id} at ${uncovered.join(', ')}, where this certificate is not valid. ` +
        'Install it only when the node moves, or add that to --for.',
    );
}

function checkNewNodeId(id: string): void {
  if (id !== ROOT && new RegExp(NAME_PATTERN).test(id)) return;
  const remedy = `Use up to 64 letters, digits, - and _, such as n4, but not ${ROOT} or ca.`;
  throw invalidArgument(`${JSON.stringify(id)} is not a valid node ID. Nothing was changed. ${remedy}`);
}

async function createClientCert(name: string, options: CertsOptions, output: Output): Promise<void> {
  const file = await fileWithCertificates(options, output);
  const folder = new CertificateFolder(file);
  const refusal = (problem: string, remedy: string): Error =>
    invalidArgument(`${JSON.stringify(name)} ${problem}. Nothing was changed. ${remedy}`);
  if (!/^[\w][\w.@-]{0,63}$/.test(name))
    throw refusal('is not a valid user name', 'Use up to 64 letters, digits and the characters _ . @ -');
  if ((await readClusterFile(file))?.topology.nodes.some(({ id }) => id === name) === true)
    throw refusal('is the ID of a node', 'Choose another name.');
  await folder.inspect(name, 'client', options);
  if (folder.has(name) && options.newKey !== true)
    throw refusal('already has a certificate', 'Use `certs renew` to extend it, or --new-key to replace its key.');
  reportIssued(folder, await folder.addClient(name, options.days, options), output);
}

async function renew(options: CertsOptions, output: Output): Promise<ExitCode> {
  const folder = new CertificateFolder(await fileWithCertificates(options, output));
  const { renewed, failed } = await folder.renew(options.days);
  output.result(
    { renewed, failed },
    renewed.length === 0
      ? 'renewed no certificate'
      : `renewed ${renewed.join(', ')} and kept their keys: copy each .pem file to the machine that uses it; no restart is needed`,
  );
  for (const { name, reason } of failed)
    output.warning(`${name} was not renewed: ${reason}. Fix the file or move it away, and repeat the command.`);
  return failed.length === 0 ? EXIT.done : EXIT.failed;
}

function reportIssued(folder: CertificateFolder, issued: IssuedCertificate, output: Output): void {
  const shown = relative('', folder.path);
  const [cert, key] = [`${shown}/${issued.name}.pem`, `${shown}/${issued.name}.key`];
  output.result(
    { ...issued, cert, key },
    describeIssued(shown, issued),
    issued.newKey
      ? `Copy both files and ${shown}/ca.pem to the machine of ${issued.name}.`
      : `Copy ${cert} to the machine of ${issued.name}. A new machine also needs ca.pem and the existing ${issued.name}.key.`,
  );
  warnOfKey(issued, output);
}

function describeIssued(folder: string, { name, hosts, newKey }: IssuedCertificate): string {
  const [at, scope] = [`${folder}/${name}`, hosts.length === 0 ? '' : ` for ${hosts.join(', ')}`];
  return newKey ? `wrote ${at}.pem and ${at}.key${scope}` : `wrote ${at}.pem${scope} and kept its key`;
}

function warnOfKey({ name, keyProblem }: IssuedCertificate, output: Output): void {
  if (keyProblem === undefined) return;
  output.warning(
    `${keyProblem}. The certificate is for the key that ${name} had before. If that key is lost, use --new-key ` +
      'with `certs node` or `certs client`.',
  );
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
  checkHosts(given);
  return new Map(
    ids.map((id, index) => [
      id,
      [...(given ? [given[index]!] : []), ...hostsInClusterFile(topology, id), ...sharedHostName(topology)],
    ]),
  );
}

function splitHosts(text: string): string[] {
  return text.split(',').map((host) => host.trim());
}

function checkHosts(given: readonly string[] | undefined): void {
  if (given === undefined || given.every((host) => isIP(host) !== 0 || DNS_NAME.test(host))) return;
  const remedy = 'List IP addresses or ASCII host names, without ports.';
  throw invalidArgument(
    `--for ${JSON.stringify(given.join(','))} has an entry that is not a host. Nothing was changed. ${remedy}`,
  );
}

/** Returns `tls.name`, if set. Peers and clients then check that name instead of a node's host. */
function sharedHostName(topology: Topology | undefined): string[] {
  return topology?.tls?.name === undefined ? [] : [topology.tls.name];
}

function hostsInClusterFile(topology: Topology | undefined, id: string): string[] {
  const dialled = topology?.nodes.map(({ dial = {} }) => dial[id]) ?? [];
  const own = topology?.nodes
    .filter((node) => node.id === id)
    .flatMap(({ address, advertise }) => [address, advertise]);
  return [...(own ?? []), ...dialled].filter((address) => address !== undefined).map(hostOf);
}
