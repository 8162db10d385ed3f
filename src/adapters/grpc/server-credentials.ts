/** Server TLS credentials that reload when the certificate files change. */
import { experimental, ServerCredentials } from '@grpc/grpc-js';
import type { Tls } from '../../ports/tls.js';
import { loadCurrentPem, samePem, type Pem } from './tls.js';

/** Interval between checks for changed certificate files. */
const POLL_MS = 1_000;

/** Returns credentials that require a client certificate signed by the CA, or plaintext credentials without `tls`. */
export function serverCredentialsWith(tls: Tls | undefined): ServerCredentials {
  if (tls === undefined) return ServerCredentials.createInsecure();
  const certificates = new ReloadingCertificateProvider(tls);
  return experimental.createCertificateProviderServerCredentials(certificates, certificates, true);
}

/** Supplies updated certificates to the gRPC server. Existing connections are unaffected. */
class ReloadingCertificateProvider implements experimental.CertificateProvider {
  readonly #tls: Tls;
  readonly #listeners = new Map<unknown, (now: Pem) => void>();
  #currentPem: Pem;
  #timer: NodeJS.Timeout | undefined;

  constructor(tls: Tls) {
    this.#tls = tls;
    this.#currentPem = loadCurrentPem(tls);
  }

  addCaCertificateListener(listener: experimental.CaCertificateUpdateListener): void {
    this.#add(listener, ({ ca }) => listener({ caCertificate: ca }));
  }

  addIdentityCertificateListener(listener: experimental.IdentityCertificateUpdateListener): void {
    this.#add(listener, ({ cert, key }) => listener({ certificate: cert, privateKey: key }));
  }

  removeCaCertificateListener(listener: experimental.CaCertificateUpdateListener): void {
    this.#remove(listener);
  }

  removeIdentityCertificateListener(listener: experimental.IdentityCertificateUpdateListener): void {
    this.#remove(listener);
  }

  #add(listener: unknown, notify: (now: Pem) => void): void {
    this.#listeners.set(listener, notify);
    // Defer the first update until the server has registered all its listeners.
    queueMicrotask(() => notify(this.#currentPem));
    this.#timer ??= setInterval(() => this.#poll(), POLL_MS).unref();
  }

  #remove(listener: unknown): void {
    this.#listeners.delete(listener);
    if (this.#listeners.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #poll(): void {
    const now = loadCurrentPem(this.#tls);
    if (samePem(this.#currentPem, now)) return;
    this.#currentPem = now;
    for (const notify of this.#listeners.values()) notify(now);
  }
}
