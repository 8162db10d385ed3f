/** Chooses the local address to which a node binds. */
import { isIP } from 'node:net';
import { isFree } from '../../../cluster/processes/ports.js';

/** Accepts both IPv4 and IPv6 connections. */
const ALL_INTERFACES = '::';

/**
 * Returns the `listen` field for a node at `host`. A node with a name binds to all interfaces, because many machines
 * resolve their own name to loopback.
 */
export function listenFieldFor(host: string): string | undefined {
  return isIP(host) === 0 && host !== 'localhost' ? ALL_INTERFACES : undefined;
}

/** Returns `host`, except that a machine without IPv6 has another address for all interfaces. */
export async function availableBindHost(host: string): Promise<string> {
  return host === ALL_INTERFACES && !(await isFree(0, host)) ? '0.0.0.0' : host;
}
