/** Serves TLS and plaintext on one port by inspecting the first byte of each connection. */
import type { Server, Socket } from 'node:net';
import type { Server as TlsServer } from 'node:tls';
import type { Tls } from '../ports/tls.js';

/** The first byte of a TLS handshake record. */
const TLS_HANDSHAKE = 0x16;
const RELOAD_INTERVAL_MS = 1_000;

/** Routes a connection to the TLS or plaintext server. Destroys it if no data arrives within `timeoutMs`. */
export function routeByFirstByte(socket: Socket, plain: Server, secure: Server, timeoutMs: number): void {
  const gone = (): void => void socket.destroy();
  socket.once('error', gone);
  socket.setTimeout(timeoutMs, gone);
  socket.once('readable', () => {
    const first = socket.read() as Buffer | null;
    if (first === null) return void socket.destroy();
    socket.unshift(first);
    socket.setTimeout(0).removeListener('timeout', gone);
    (first[0] === TLS_HANDSHAKE ? secure : plain).emit('connection', socket);
  });
}

export function certificateOf({ cert, key }: Tls): { cert: Buffer; key: Buffer } {
  return { cert: Buffer.from(cert), key: Buffer.from(key) };
}

/** Polls the certificate files and installs a renewed certificate without a restart. */
export function startCertificateReload(secure: TlsServer, tls: Tls): NodeJS.Timeout {
  let shown = tls.cert;
  const look = (): void => {
    tls.refresh?.();
    if (shown === tls.cert) return;
    shown = tls.cert;
    secure.setSecureContext(certificateOf(tls));
  };
  return setInterval(look, RELOAD_INTERVAL_MS).unref();
}
