/**
 * Lets the account that runs a node connect to it by address alone. Each loopback address has a symbolic link to its
 * cluster's secret, in a private folder of that account.
 */
import { mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { isLoopback } from '../../core/access/insecure-bind.js';
import { formatAddress, hostOf, parseAddress } from '../../core/cluster-file/address.js';
import type { NodeTopology } from '../../core/cluster-file/topology.js';
import { PRIVATE_FOLDER } from '../disk/private-files.js';
import type { ClusterFile } from './cluster-file.js';
import { parseSecret, rootToken, SECRET_FILE } from './cluster-secret.js';

/**
 * Records that a server of the cluster has bound these addresses, and returns a function that removes the record. Does
 * nothing for a cluster with TLS, whose clients present a certificate, or for one that is insecure. It is synchronous,
 * so that the record exists before the server answers a client.
 */
export function registerAddresses(
  { file, topology }: ClusterFile,
  addresses: readonly string[],
): () => Promise<unknown> {
  const needsToken = topology.tls === undefined && topology.insecure !== true;
  const links = needsToken ? addresses.filter(isLocalAddress).map(linkOf) : [];
  for (const link of links) {
    try {
      mkdirSync(linksFolder(), { recursive: true, mode: PRIVATE_FOLDER });
      rmSync(link, { force: true });
      symlinkSync(join(dirname(file), SECRET_FILE), link);
    } catch {
      // A service account may have no writable home. Its clients then need the cluster file or a token.
    }
  }
  return () => Promise.allSettled(links.map((link) => rm(link)));
}

/** Returns the root token of the cluster that this account runs at the address, if there is one. */
export function localToken(address: string): string | undefined {
  if (!isLocalAddress(address)) return undefined;
  try {
    return rootToken(parseSecret(readFileSync(linkOf(address), 'utf8')));
  } catch {
    return undefined;
  }
}

/** Returns the addresses at which programs on this machine reach the node. */
export function addressesOf({ address, advertise = address, listen }: NodeTopology): string[] {
  const bound =
    listen !== undefined && isLoopback(listen) ? formatAddress({ ...parseAddress(address)!, host: listen }) : address;
  return advertise === address ? [bound] : [bound, advertise];
}

function isLocalAddress(address: string): boolean {
  return isLoopback(hostOf(address));
}

function linkOf(address: string): string {
  return join(linksFolder(), address.replace(/^localhost:/, '127.0.0.1:'));
}

function linksFolder(): string {
  // Deno needs a further permission for homedir().
  const state = process.env['XDG_STATE_HOME'] || join(process.env['HOME'] || homedir(), '.local/state');
  return join(state, 'fulcrum/addresses');
}
