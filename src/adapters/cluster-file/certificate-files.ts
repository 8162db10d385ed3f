/** Paths and expiry times of the certificates listed in a cluster file. */
import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { TlsFiles, Topology } from '../../core/cluster-file/topology.js';
import { ROOT } from '../../core/access/permissions.js';
import type { ClusterFile } from './cluster-file.js';

const DAY_MS = 86_400_000;
/** Warn about certificates that expire within this many days. */
const EXPIRY_WARNING_DAYS = 30;

/** Default certificate paths, relative to the cluster file. */
export const CERTIFICATE_FILES: TlsFiles = {
  ca: 'certs/ca.pem',
  cert: 'certs/{id}.pem',
  key: 'certs/{id}.key',
  client: { cert: `certs/${ROOT}.pem`, key: `certs/${ROOT}.key` },
};

/** Returns the expiry time (Unix milliseconds) of each of the cluster's certificates that is on this machine. */
export async function readCertificateExpiries({ file, topology }: ClusterFile): Promise<ReadonlyMap<string, number>> {
  const ends = await Promise.all(
    certificatePaths(topology).map(async (path): Promise<[string, number] | undefined> => {
      try {
        return [path, certificateExpiryMs(await readFile(resolve(dirname(file), path)))];
      } catch {
        return undefined;
      }
    }),
  );
  return new Map(ends.filter((end) => end !== undefined));
}

/** Returns the certificate's expiry time in Unix milliseconds. */
export function certificateExpiryMs(cert: Uint8Array): number {
  return Date.parse(new X509Certificate(cert).validTo);
}

/** Returns the certificate's DNS subject alternative names. */
export function certificateHostNames(cert: Uint8Array): string[] {
  const { subjectAltName = '' } = new X509Certificate(cert);
  return Array.from(subjectAltName.matchAll(/DNS:([^,\s]+)/g), ([, host]) => host!);
}

/** Returns a warning for each certificate that has expired or expires soon. */
export function expiryWarnings(ends: ReadonlyMap<string, number>, nowMs: number): string[] {
  return [...ends]
    .filter(([, endMs]) => endMs - nowMs < EXPIRY_WARNING_DAYS * DAY_MS)
    .map(([path, endMs]) => {
      const when = endMs <= nowMs ? 'has expired' : `expires in ${Math.floor((endMs - nowMs) / DAY_MS)} days`;
      return `The certificate ${path} ${when}: renew it with \`npx fulcrum certs renew\`. No restart is needed.`;
    });
}

function certificatePaths({ tls, nodes }: Topology): string[] {
  if (tls === undefined) return [];
  return [tls.ca, ...new Set(nodes.map(({ id }) => tls.cert.replaceAll('{id}', id))), tls.client.cert];
}
