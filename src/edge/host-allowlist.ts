/** Allowlist for the Host header, which protects against DNS rebinding. */
import { isIP } from 'node:net';
import { hostname } from 'node:os';

/** Accepted host names, in lower case and without ports. */
export type HostAllowlist = readonly string[];

/** Builds the allowlist from this machine's names, the bind address `host` and the additional `allowed` names. */
export function buildHostAllowlist(host: string, allowed: readonly string[]): HostAllowlist {
  return ['localhost', host, hostname(), ...allowed].map((name) => name.toLowerCase());
}

/** Whether to reject a Host header. IP addresses and a missing header are safe: DNS rebinding always sends a name. */
export function isDisallowedHost(names: HostAllowlist, host: string): boolean {
  const name = host.toLowerCase().replace(/:\d+$/, '');
  return host !== '' && !names.includes(name) && isIP(name.replace(/^\[(.*)\]$/, '$1')) === 0;
}
