/** Identifies clients for rate limiting and fair scheduling. These identities are not authenticated. */
import { CLIENT_NAME_DEFAULT } from '../../core/defaults.js';
import { NODE_NAME_LENGTH_MAX } from '../../core/register/ballot.js';
import type { Caller } from '../../ports/kv.js';

/** The metadata key that carries a unary client's name. */
export const CLIENT_HEADER = 'fulcrum-client';

/** Identifies a client by its self-declared name across processes and addresses, or by its host if it has no name. */
export function callerOf(name: string | undefined, connection: string): Caller {
  const isNamed = name !== undefined && name !== '' && name !== CLIENT_NAME_DEFAULT;
  const client = isNamed ? `name ${name.slice(0, NODE_NAME_LENGTH_MAX)}` : `host ${peerHost(connection)}`;
  return { client, connection };
}

/**
 * Extracts the host from a gRPC peer address such as 127.0.0.1:50400 or [::1]:50400, with an optional `ipv4:` prefix.
 */
export function peerHost(peer: string): string {
  return peer.slice(0, Math.max(0, peer.lastIndexOf(':'))).replace(/^ipv[46]:/, '');
}
