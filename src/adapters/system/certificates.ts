/**
 * Creates a certificate authority (CA) and issues certificates in PEM format. Keys come from node:crypto. Node cannot
 * create certificates, so node-forge, which has no dependencies, does that.
 */
import { generateKeyPair } from 'node:crypto';
import { isIP } from 'node:net';
import { promisify } from 'node:util';
import forge from 'node-forge';

const RSA_BITS = 2_048;
const DAY_MS = 86_400_000;
/** Certificates are backdated by this much to tolerate clock skew. */
const BEFORE_MS = DAY_MS;
const COMMON_NAME = 'commonName';

export interface Certificate {
  readonly cert: string;
  readonly key: string;
}

export async function newAuthority(name: string, days: number): Promise<Certificate> {
  const keys = await newKeys();
  const certificate = unsigned(name, keys.public, days);
  certificate.setExtensions([
    { name: 'basicConstraints', cA: true, critical: true },
    { name: 'keyUsage', keyCertSign: true, cRLSign: true, critical: true },
  ]);
  certificate.setIssuer(certificate.subject.attributes);
  return { cert: signed(certificate, keys.pem), key: keys.pem };
}

/** Issues a node certificate for `hosts`, or a client certificate if `hosts` is empty. */
export async function newCertificate(
  authority: Certificate,
  name: string,
  hosts: readonly string[],
  days: number,
): Promise<Certificate> {
  const keys = await newKeys();
  const certificate = unsigned(name, keys.public, days);
  const isNode = hosts.length > 0;
  const altNames = hosts.map((host) => (isIP(host) === 0 ? { type: 2, value: host } : { type: 7, ip: host }));
  certificate.setExtensions([
    ...(isNode ? [{ name: 'subjectAltName', altNames }] : []),
    // Nodes act as both client and server. Clients get no serverAuth, so they cannot impersonate a node.
    { name: 'extKeyUsage', clientAuth: true, serverAuth: isNode },
  ]);
  return { cert: issued(certificate, authority), key: keys.pem };
}

/** Reissues a certificate with the same key and a new validity period. */
export function renewed(authority: Certificate, cert: string, days: number): string {
  const certificate = forge.pki.certificateFromPem(cert);
  date(certificate, days);
  return issued(certificate, authority);
}

function unsigned(name: string, key: forge.pki.rsa.PublicKey, days: number): forge.pki.Certificate {
  const certificate = forge.pki.createCertificate();
  certificate.publicKey = key;
  certificate.setSubject([{ name: COMMON_NAME, value: name }]);
  date(certificate, days);
  return certificate;
}

function date(certificate: forge.pki.Certificate, days: number): void {
  // A first byte below 0x80 keeps the serial number positive.
  certificate.serialNumber = `01${forge.util.bytesToHex(forge.random.getBytesSync(15))}`;
  certificate.validity.notBefore = new Date(Date.now() - BEFORE_MS);
  certificate.validity.notAfter = new Date(Date.now() + days * DAY_MS);
}

function issued(certificate: forge.pki.Certificate, authority: Certificate): string {
  certificate.setIssuer(forge.pki.certificateFromPem(authority.cert).subject.attributes);
  return signed(certificate, authority.key);
}

function signed(certificate: forge.pki.Certificate, key: string): string {
  certificate.sign(forge.pki.privateKeyFromPem(key), forge.md.sha256.create());
  return forge.pki.certificateToPem(certificate).replaceAll('\r', '');
}

async function newKeys(): Promise<{ readonly pem: string; readonly public: forge.pki.rsa.PublicKey }> {
  const { privateKey } = await promisify(generateKeyPair)('rsa', { modulusLength: RSA_BITS });
  const pem = privateKey.export({ type: 'pkcs1', format: 'pem' }).toString();
  const { n, e } = forge.pki.privateKeyFromPem(pem);
  return { pem, public: forge.pki.setRsaPublicKey(n, e) };
}
