/** Builds client TLS settings and translates TLS errors into readable explanations. */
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
  /** The value of the `authorization` header. */
  readonly authorization?: string | undefined;
}

const INSECURE: DialSettings = { credentials: credentials.createInsecure(), options: {} };

/** Placeholder SNI name for IP addresses, which RFC 6066 forbids in SNI. Fulcrum servers ignore the name. */
const SNI_PLACEHOLDER = 'fulcrum';

/** Plaintext connection settings. */
export const PLAINTEXT_DIALER: Dialer = () => INSECURE;

/**
 * Returns connection settings for the credentials (plaintext without `tls`). Certificates are reparsed only on change.
 */
export function createDialer({ tls, token }: Credentials = {}): Dialer {
  const dialer = tls === undefined ? PLAINTEXT_DIALER : createTlsDialer(tls);
  if (token === undefined) return dialer;
  const authorization = `Bearer ${token}`;
  return (address) => {
    const dialled = dialer(address);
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
function authHeaderInterceptor(authorization: string): Interceptor {
  return (options, nextCall) =>
    new InterceptingCall(nextCall(options), {
      start: (metadata, listener, next) => {
        metadata.set('authorization', authorization);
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

const TLS_ERROR_EXPLANATIONS: readonly (readonly [RegExp, string])[] = [
  [
    /does not match certificate's altnames/,
    "the node's certificate does not name the host that was dialled: add a subject alternative name for the host, or set tls.name to a name in the certificate",
  ],
  [
    /has expired|not yet valid/,
    "the node's certificate has expired or is not valid yet, or this machine's clock is wrong",
  ],
  [/(unsupported|unsuitable) certificate purpose/, "the node's certificate is not for servers (extendedKeyUsage)"],
  [
    /self-signed certificate|unable to get (local )?issuer|unable to verify|certificate signature failure/,
    "the node's certificate is not signed by the trusted CA (tls.ca)",
  ],
  [
    /wrong version number|packet length too long/,
    'the server did not answer with TLS: the cluster runs without TLS, or this is not its gRPC port',
  ],
  [/alert (bad |unsupported |unknown )?(certificate|ca\b)/, 'the node rejected the client certificate (tls.cert)'],
  [
    // A rejected client certificate looks like a dropped connection, because a TLS 1.3 server verifies it after the
    // client considers the handshake complete.
    /No connection established.*(Failed to connect|ECONNRESET|socket disconnected|socket hang up|socket ended|closed it)/,
    'the server closed the connection immediately: either it requires TLS and the client certificate is missing or untrusted, or it is a proxy with no backend',
  ],
];

/** Explains an OpenSSL or gRPC error message. Returns undefined if the message is not about TLS. */
export function tlsProblem(errorText: string): string | undefined {
  return TLS_ERROR_EXPLANATIONS.find(([pattern]) => pattern.test(errorText))?.[1];
}
