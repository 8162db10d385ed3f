/** `fulcrum url`: prints the credentials with which another program connects as root. */
import { basename, dirname, resolve } from 'node:path';
import type { Command } from 'commander';
import { listensOnLoopback } from '../../../../cluster/planned-topology.js';
import type { ClusterFile } from '../../../adapters/cluster-file/cluster-file.js';
import { readSecret, rootToken, SECRET_FILE } from '../../../adapters/cluster-file/cluster-secret.js';
import { clientAddress } from '../../../core/cluster-file/topology.js';
import { invalidArgument } from '../../../core/errors.js';
import { addClusterOptions, type ClusterOptions } from '../../arguments.js';
import { locateCluster } from '../../cluster/locate-cluster.js';
import { example, commandAction } from '../../program.js';
import type { Output } from '../../terminal/output.js';

interface UrlOptions extends ClusterOptions {
  readonly token?: boolean;
}

export function setup(command: Command): void {
  addClusterOptions(command)
    .option('--token', 'print only the token, for HTTP, Redis and gRPC clients')
    .addHelpText('after', '\nThe token gives full access. For less, and for a token that you can revoke, add a user.')
    .addHelpText('after', example('url', 'url --token'))
    .action(commandAction(url));
}

async function url(options: UrlOptions, output: Output): Promise<void> {
  const cluster = await locateCluster(options);
  const secret = await readSecret(cluster.file);
  if (secret === undefined)
    throw invalidArgument(`There is no ${SECRET_FILE} beside ${cluster.file}. Run the command on a node's machine.`);
  const token = rootToken(secret);
  if (options.token === true) return output.result({ token }, token);
  const text = `fulcrum://${token}@${cluster.topology.nodes.map(clientAddress).join()}${queryOf(cluster)}`;
  output.result({ url: text, token }, text);
}

function queryOf({ file, topology }: ClusterFile): string {
  const { tls } = topology;
  if (tls === undefined) return listensOnLoopback(topology) ? '' : '/?tls=off';
  const [folder, cert] = [resolve(dirname(file), dirname(tls.ca)), basename(tls.client.cert, '.pem')];
  const expected = { 'ca.pem': tls.ca, [`${cert}.pem`]: tls.client.cert, [`${cert}.key`]: tls.client.key };
  if (Object.entries(expected).some(([name, path]) => resolve(folder, name) !== resolve(dirname(file), path)))
    throw invalidArgument(
      'A connection string needs ca.pem, NAME.pem and NAME.key in one folder. Use --token instead.',
    );
  return `/?${new URLSearchParams({ tls: folder, cert, ...(tls.name === undefined ? {} : { name: tls.name }) }).toString()}`;
}
