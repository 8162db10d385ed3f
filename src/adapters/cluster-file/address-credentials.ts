/** Decides which credentials go to nodes that the caller names by address. */
import { invalidArgument } from '../../core/errors.js';
import type { Credentials } from '../../ports/tls.js';
import { isLocalAddress, localToken } from './local-addresses.js';

/**
 * Adds the token of this account's own cluster if the caller has no credentials. Throws INVALID_ARGUMENT if a token
 * would reach another machine in plain text, unless the caller has allowed that.
 */
export async function credentialsFor(nodes: readonly string[], given: Credentials): Promise<Credentials> {
  if (given.tls !== undefined) return given;
  if (nodes.every(isLocalAddress)) return { ...given, token: given.token ?? (await localToken(nodes)) };
  if (given.token === undefined || given.allowPlaintext === true) return given;
  throw invalidArgument(
    'The token would be sent to another machine without TLS. No connection was attempted. Add ?tls=FOLDER to the ' +
      'connection string, or ?tls=off if the cluster has no TLS. The options of the SDK are tls and allowPlaintext.',
  );
}
