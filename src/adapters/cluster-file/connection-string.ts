/**
 * Parses a connection string such as `fulcrum://ada:SECRET@db1:7401,db2:7401/?tls=certs`. `tls` is the folder created
 * by `fulcrum certs` or `off`, `cert` selects a client certificate other than the user's, and `name` is the expected
 * server name.
 */
import { join, resolve } from 'node:path';
import { isLoopback } from '../../core/access/insecure-bind.js';
import { invalidArgument } from '../../core/errors.js';
import { hostOf, parseAddress } from '../../core/cluster-file/address.js';
import {
  decodeCredential,
  parseQueryParameters,
  invalidConnectionString,
} from '../../core/cluster-file/connection-string-parsing.js';
import { ROOT } from '../../core/access/permissions.js';
import { parseToken } from '../../core/access/token.js';
import type { Credentials } from '../../ports/tls.js';
import { readTls } from './tls-files.js';

const URL_PATTERN = /^fulcrum:\/\/(?:([^:@/]*):([^@/]*)@)?([^@/?]+)\/?(?:\?(.*))?$/;
const QUERY_PARAMETER_NAMES: readonly string[] = ['tls', 'cert', 'name'];

interface Connection extends Credentials {
  readonly nodes: readonly string[];
}

/** Returns whether the text has the `fulcrum:` scheme. */
export function isConnectionString(text: string): boolean {
  return text.startsWith('fulcrum:');
}

/** Returns the addresses without validating them. A malformed string has one empty address. */
export function addressesIn(text: string): string[] {
  const hosts = URL_PATTERN.exec(text.trim())?.[3] ?? '';
  return hosts.split(',').map((host) => host.trim());
}

/** Throws INVALID_ARGUMENT for a malformed string. The error omits the string, which may contain a token. */
export async function readConnectionString(text: string): Promise<Connection> {
  const [, user, secret, , query] = URL_PATTERN.exec(text.trim()) ?? [];
  const nodes = addressesIn(text);
  if (nodes.some((node) => parseAddress(node) === undefined)) {
    throw invalidConnectionString(
      'expected fulcrum://NAME:SECRET@HOST:PORT,HOST:PORT/?tls=FOLDER (the credentials and tls are optional)',
    );
  }
  const parameters = parseQueryParameters(query, QUERY_PARAMETER_NAMES);
  const token = user === undefined ? undefined : parseToken(decodeCredential(`${user}:${secret}`));
  const folder = parameters.get('tls');
  if (folder === null) return { nodes, token };
  if (folder === 'off') return { nodes, token, allowPlaintext: true };
  const named = parameters.get('cert') ?? token?.split(':', 1)[0] ?? ROOT;
  const at = (file: string): string => join(resolve(folder), file);
  const files = { ca: at('ca.pem'), cert: at(`${named}.pem`), key: at(`${named}.key`) };
  return { nodes, token, tls: await readTls({ ...files, name: parameters.get('name') ?? undefined }, folder) };
}

/** Throws INVALID_ARGUMENT if a token would reach another machine in plain text, unless the user has allowed that. */
export function checkTokenIsProtected({ nodes, tls, token, allowPlaintext }: Connection): void {
  if (token === undefined || tls !== undefined || allowPlaintext === true) return;
  if (nodes.every((address) => isLoopback(hostOf(address)))) return;
  throw invalidArgument(
    'The token would be sent to another machine without TLS. No connection was attempted. Add ?tls=FOLDER to the ' +
      'connection string, or ?tls=off if the cluster has no TLS. The options of the SDK are tls and allowPlaintext.',
  );
}
