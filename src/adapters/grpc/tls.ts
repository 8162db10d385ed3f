/** Builds client TLS settings. */
import type { SecureClientSessionOptions } from 'node:http2';
import { isIP } from 'node:net';
import { checkServerIdentity, createSecureContext, type PeerCertificate, type SecureContext } from 'node:tls';
import {
  credentials,
  InterceptingCall,
  type ChannelCredentials,
  type ClientOptions,
  type Interceptor,
} from '@grpc/grpc-js';
import { hostOf } from '../../core/cluster-file/address.js';
import { localToken } from '../cluster-file/local-addresses.js';
import type { Credentials, Tls } from '../../ports/tls.js';

/** Returns the connection settings for a server address. */
export type Dialer = (address: string) => DialSettings;

export interface DialSettings {
  readonly credentials: ChannelCredentials;
  /** Additional grpc-js options for TLS and authentication. */
  readonly options: ClientOptions;
  /** TLS options for node:http2. Undefined for plaintext. */
  readonly secure?: SecureClientSessionOptions;
  /** The server name, if it differs from the address. */
  readonly authority?: string | undefined;
  /** Returns the value of the `authorization` header. */
  readonly authorization?: (() => string | undefined) | undefined;
}

const INSECURE: DialSettings = { credentials: credentials.createInsecure(), options: {} };

/** Placeholder SNI name for IP addresses, which RFC 6066 forbids in SNI. Fulcrum servers ignore the name. */
const SNI_PLACEHOLDER = 'fulcrum';

/** Plaintext connection settings. */
export const PLAINTEXT_DIALER: Dialer = () => INSECURE;

/** Returns connection settings that send no token (plaintext without `tls`). Certificates are reparsed only on change. */
export function createPeerDialer(tls: Tls | undefined): Dialer {
  return tls === undefined ? PLAINTEXT_DIALER : createTlsDialer(tls);
}

/**
 * Returns a client's connection settings. Without credentials, it uses the token of this account's own node at the
 * address. Each call looks that up again, because the node may have started, stopped or changed since the last one.
 */
export function createDialer({ tls, token }: Credentials = {}): Dialer {
  const dialer = createPeerDialer(tls);
  if (tls !== undefined && token === undefined) return dialer;
  return (address) => {
    const dialled = dialer(address);
    const authorization = (): string | undefined => {
      const sent = token ?? localToken(address);
      return sent && `Bearer ${sent}`;
    };
    return {
      ...dialled,
      authorization,
      options: { ...dialled.options, interceptors: [authHeaderInterceptor(authorization)] },
    };
  };
}

/**
 * Adds the authorization header with an interceptor, because grpc-js omits call credentials on plaintext connections.
 */
function authHeaderInterceptor(authorization: () => string | undefined): Interceptor {
  return (options, nextCall) =>
    new InterceptingCall(nextCall(options), {
      start: (metadata, listener, next) => {
        const header = authorization();
        if (header !== undefined) metadata.set('authorization', header);
        next(metadata, listener);
      },
    });
}

function createTlsDialer(tls: Tls): Dialer {
  let parsed: { readonly tls: Pem; readonly context: SecureContext } | undefined;
  return (address) => {
    const now = loadCurrentPem(tls);
    if (parsed === undefined || !samePem(parsed.tls, now)) parsed = { tls: now, context: createSecureContext(now) };
    const { context } = parsed;
    const name = tls.name ?? hostOf(address);
    const servername = isIP(name) === 0 ? name : SNI_PLACEHOLDER;
    const verify = {
      checkServerIdentity: (_: string, certificate: PeerCertificate) => checkServerIdentity(name, certificate),
    };
    return {
      credentials: credentials.createFromSecureContext(context, verify),
      options: {
        'grpc.ssl_target_name_override': servername,
        ...(tls.name === undefined ? {} : { 'grpc.default_authority': name }),
      },
      secure: { secureContext: context, servername, ...verify },
      authority: tls.name,
    };
  };
}

export interface Pem {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
}

export function loadCurrentPem(tls: Tls): Pem {
  tls.refresh?.();
  return { ca: Buffer.from(tls.ca), cert: Buffer.from(tls.cert), key: Buffer.from(tls.key) };
}

export function samePem(one: Pem, other: Pem): boolean {
  return one.ca.equals(other.ca) && one.cert.equals(other.cert) && one.key.equals(other.key);
}
