/** Parses the host:port addresses in API requests. Only loopback addresses are allowed. */
import { isIPv4 } from 'node:net';
import type { HostPort } from '../../src/core/cluster-file/address.js';
import { isLoopback } from '../../src/core/access/insecure-bind.js';
import { ApiError } from './requests.js';

const LOOPBACK_NAMES: Readonly<Record<string, string>> = {
  '': '127.0.0.1',
  localhost: '127.0.0.1',
  '[::1]': '::1',
};

/** Parses a listen address; port 0 selects a free port. Throws Toxiproxy-style errors. */
export function listenAddress(address: string): HostPort {
  if (address === '') return { host: '127.0.0.1', port: 0 };
  const { host, port } = split(address);
  const found = loopbackOf(host);
  if (found !== undefined) return { host: found, port };
  throw new ApiError(`listen tcp ${address}: bind: this server listens on loopback only`, 500);
}

/** Parses an upstream address. Returns undefined if it is malformed or not loopback; connections to it then fail. */
export function upstreamAddress(address: string): HostPort | undefined {
  try {
    const { host, port } = split(address);
    const found = loopbackOf(host);
    return found === undefined ? undefined : { host: found, port };
  } catch {
    return undefined;
  }
}

function loopbackOf(host: string): string | undefined {
  return isIPv4(host) && isLoopback(host) ? host : LOOPBACK_NAMES[host];
}

function split(address: string): HostPort {
  const match = /^(\[[^\]]*\]|[^:]*):([^:]*)$/.exec(address);
  if (match === null) throw new ApiError(`address ${address}: missing port in address`, 500);
  const port = match[2] === '' ? 0 : Number(match[2]);
  if (!Number.isInteger(port) || port < 0 || port > 65_535) {
    throw new ApiError(`listen tcp: address ${match[2]}: invalid port`, 500);
  }
  return { host: match[1]!, port };
}
