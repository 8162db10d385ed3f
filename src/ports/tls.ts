/** The credentials for an outgoing connection. */

export interface Credentials {
  /** Undefined for plaintext connections. */
  readonly tls?: Tls | undefined;
  /** A user token in the form `name:secret`. Without one, the certificate identifies the user. */
  readonly token?: string | undefined;
  /** Whether the user has chosen to send the token to other machines without TLS. */
  readonly allowPlaintext?: boolean | undefined;
}

/** Validated PEM data for mutual TLS. Each side presents `cert` and trusts certificates signed by `ca`. */
export interface Tls {
  readonly ca: Uint8Array;
  readonly cert: Uint8Array;
  readonly key: Uint8Array;
  /** The name to verify in the server's certificate. Defaults to the host that is dialled. */
  readonly name?: string | undefined;
  /** Reloads `ca`, `cert` and `key` if their files have changed. */
  readonly refresh?: (() => void) | undefined;
}
