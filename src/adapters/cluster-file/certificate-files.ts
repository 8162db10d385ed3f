/** Paths and expiry times of the certificates listed in a cluster file. */
import { X509Certificate } from 'node:crypto';
import type { TlsFiles } from '../../core/cluster-file/topology.js';
import { ROOT } from '../../core/access/permissions.js';
import type { NodeStats } from '../../core/live/node-stats.js';
import type { Tls } from '../../ports/tls.js';

/** Default certificate paths, relative to the cluster file. */
export const CERTIFICATE_FILES: TlsFiles = {
  ca: 'certs/ca.pem',
  cert: 'certs/{id}.pem',
  key: 'certs/{id}.key',
  client: { cert: `certs/${ROOT}.pem`, key: `certs/${ROOT}.key` },
};

/** Caches parsed dates, because every health check reports them. */
const expiryByCertificate = new WeakMap<Uint8Array, number>();

/** Returns the certificate's expiry time in Unix milliseconds. */
export function certificateExpiryMs(cert: Uint8Array): number {
  const expiryMs = expiryByCertificate.get(cert) ?? Date.parse(new X509Certificate(cert).validTo);
  expiryByCertificate.set(cert, expiryMs);
  return expiryMs;
}

export function certificateExpiries(tls: Tls | undefined): NodeStats['certificateExpiresAtMs'] {
  return tls && { node: certificateExpiryMs(tls.cert), authority: certificateExpiryMs(tls.ca) };
}

/** Returns the certificate's DNS subject alternative names. */
export function certificateHostNames(cert: Uint8Array): string[] {
  const { subjectAltName = '' } = new X509Certificate(cert);
  return Array.from(subjectAltName.matchAll(/DNS:([^,\s]+)/g), ([, host]) => host!);
}
