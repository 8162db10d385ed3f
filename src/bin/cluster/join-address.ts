/** Chooses the addresses of a node that joins, and checks them as far as its own machine can. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect as dial } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import { claimPort, isFree, isInRandomRange, portsForNewNode } from '../../../cluster/processes/ports.js';
import { certificateHostNames } from '../../adapters/cluster-file/certificate-files.js';
import { formatAddress, parseAddress, type HostPort } from '../../core/cluster-file/address.js';
import type { NodeTopology } from '../../core/cluster-file/topology.js';
import { invalidArgument, messageOf, retryableRefusal, type FulcrumError } from '../../core/errors.js';
import type { Tls } from '../../ports/tls.js';
import { availableBindHost, listenFieldFor } from './bind-host.js';

/** Returns a new node's entry. Without `host`, it has this machine's address, or else a name from its certificate. */
export async function newEntry(
  { id, at, host: given }: { readonly id: string; readonly at: HostPort; readonly host?: string | undefined },
  others: readonly NodeTopology[],
  tls: Tls | undefined,
): Promise<NodeTopology> {
  const host = given ?? (await detectHost(at, tls));
  const listen = await checkedListenField({ id }, host, tls);
  // Reserve a port in the randomly assigned range before using it. The port may look free although another starting
  // cluster has reserved it and is about to bind it.
  const mayUse = (port: number): boolean => !isInRandomRange(port) || claimPort(port);
  const ports = await portsForNewNode(others, host, mayUse, await availableBindHost(listen ?? host));
  const [address, http] = [formatAddress({ host, port: ports.grpc }), formatAddress({ host, port: ports.http })];
  return { id, address, http, ...(listen && { listen }), folder: id };
}

/** Returns the entry with another host and the same ports. */
export async function movedEntry(node: NodeTopology, host: string, tls: Tls | undefined): Promise<NodeTopology> {
  const moved = (address: string): string => formatAddress({ host, port: parseAddress(address)!.port });
  const listen = await checkedListenField(node, host, tls);
  return { ...node, address: moved(node.address), http: moved(node.http), listen };
}

export function cannotJoin(problem: string, remedy = ''): FulcrumError {
  return invalidArgument(`The node cannot join: ${problem}. Nothing was started. ${remedy}`.trimEnd());
}

/** Returns the node's `listen` field. Throws INVALID_ARGUMENT if the node cannot serve at `host`. */
async function checkedListenField(
  { id, listen: configured }: Pick<NodeTopology, 'id' | 'listen'>,
  host: string,
  tls: Tls | undefined,
): Promise<string | undefined> {
  if (parseAddress(formatAddress({ host, port: 1 })) === undefined)
    throw cannotJoin(`${JSON.stringify(host)} is not a valid host`, 'Use a form such as db4 or 10.0.0.4.');
  if (!isCertified(host, tls))
    throw cannotJoin(
      `its certificate does not name ${host}`,
      `Pass a host from the certificate with --host, or issue a new one: npx fulcrum certs node ${id} --for ${host}`,
    );
  // Without TLS, the node must not be open on more interfaces than the operator has named.
  const listen = configured ?? (tls && listenFieldFor(host));
  if (listen === undefined && !(await isFree(0, host))) throw cannotJoin(`${host} is not an address of this machine`);
  return listen;
}

async function detectHost(at: HostPort, tls: Tls | undefined): Promise<string> {
  const address = await localAddressTo(at);
  if (tls === undefined || isCertified(address, tls)) return address;
  const names = certificateHostNames(tls.cert).filter((name) => name !== 'localhost' && !name.includes('*'));
  for (const name of names) if (await isFree(0, name)) return name;
  // The name may not resolve yet, or may lead here through NAT.
  return names[0] ?? address;
}

function isCertified(host: string, tls: Tls | undefined): boolean {
  if (tls === undefined || tls.name !== undefined) return true;
  return checkServerIdentity(host, new X509Certificate(tls.cert).toLegacyObject()) === undefined;
}

/** Returns the local IP address that this machine uses to connect to `at`. */
async function localAddressTo(at: HostPort): Promise<string> {
  const socket = dial(at);
  try {
    await once(socket, 'connect');
    return socket.localAddress!.replace(/^::ffff:/, '');
  } catch (cause) {
    const message = `No node answers at ${formatAddress(at)}: ${messageOf(cause)}. Nothing was started.`;
    throw retryableRefusal('UNAVAILABLE', message, cause);
  } finally {
    socket.destroy();
  }
}
