/** Translates TLS errors into readable explanations. */
const TLS_ERROR_EXPLANATIONS: readonly (readonly [RegExp, string])[] = [
  [
    /does not match certificate's altnames/,
    "the node's certificate does not name the host that was dialled: connect by a name in the certificate, set tls.name to one, or add the host to the certificate",
  ],
  [
    /has expired|not yet valid/,
    "the node's certificate has expired or is not valid yet, or this machine's clock is wrong",
  ],
  [/(unsupported|unsuitable) certificate purpose/, "the node's certificate is not for servers (extendedKeyUsage)"],
  [
    /self.signed certificate|unable to get (local )?issuer|unable to verify|certificate signature failure/,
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
    /No connection established.*(Failed to connect|ECONNRESET|EPIPE|socket disconnected|socket hang up|socket ended|closed it)/,
    'the server closed the connection immediately: either it requires TLS and the client certificate is missing or untrusted, or it is a proxy with no backend',
  ],
];

/** Explains an OpenSSL or gRPC error message. Returns undefined if the message is not about TLS. */
export function tlsProblem(errorText: string): string | undefined {
  return TLS_ERROR_EXPLANATIONS.find(([pattern]) => pattern.test(errorText))?.[1];
}
