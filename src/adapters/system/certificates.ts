/**
 * Creates a certificate authority (CA) and issues RFC 5280 certificates in PEM format. Keys come from node:crypto. Node
 * cannot create certificates, so node-forge, which has no dependencies, does that.
 */
import { createPublicKey, generateKeyPair, randomBytes, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import { promisify } from 'node:util';
import forge from 'node-forge';

const RSA_BITS = 2_048;
const DAY_MS = 86_400_000;
/** Certificates are backdated by this much to tolerate clock skew. */
const BACKDATE_MS = DAY_MS;
const COMMON_NAME = 'commonName';
/** ub-common-name in RFC 5280, appendix A. */
const COMMON_NAME_LENGTH_MAX = 64;
const { PRINTABLESTRING, UTF8 } = forge.asn1.Type;
const PRINTABLE = /^[A-Za-z0-9 '()+,./:=?-]*$/;
const KEY_IDENTIFIERS = ['subjectKeyIdentifier', 'authorityKeyIdentifier'];

export interface Certificate {
  readonly cert: string;
  readonly key: string;
}

interface Subject {
  readonly name: string;
  readonly hosts: readonly string[];
  /** An RSA key. node-forge supports no other type. */
  readonly publicKey: KeyObject;
}

interface Extension {
  readonly name?: string;
  readonly [field: string]: unknown;
}

/** An attribute of a distinguished name. node-forge keeps the ASN.1 string type in `valueTagClass`. */
interface Attribute {
  readonly name?: string;
  readonly value: string;
  readonly valueTagClass: forge.asn1.Type;
}

export async function newAuthority(name: string, days: number): Promise<Certificate> {
  const key = await newPrivateKey();
  const certificate = newUnsignedCertificate(name.slice(0, COMMON_NAME_LENGTH_MAX), createPublicKey(key), days);
  return { cert: selfSign(certificate, key), key };
}

/**
 * Reissues the certificate of a CA that an earlier release created without a key identifier, which strict verifiers
 * require. The key, name and validity stay the same, so every issued certificate chains to both CA certificates.
 * Returns undefined for any other CA.
 */
export function upgradeAuthority({ cert, key }: Certificate): string | undefined {
  const certificate = forge.pki.certificateFromPem(cert);
  const extensions = (certificate.extensions as Extension[]).map(({ name }) => name).join();
  const subject = subjectOf(certificate);
  const isOwn = subject.length === 1 && subject[0]!.value.endsWith(' authority') && forge.pem.decode(cert).length === 1;
  if (!isOwn || extensions !== 'basicConstraints,keyUsage' || !certificate.isIssuer(certificate)) return undefined;
  certificate.setSubject(asCertificateFields(subject.map(withValidStringType)));
  return selfSign(certificate, key);
}

/** Issues a node certificate for `hosts`, or a client certificate if `hosts` is empty. */
export function newCertificate(authority: Certificate, { name, hosts, publicKey }: Subject, days: number): string {
  const certificate = newUnsignedCertificate(name, publicKey, days);
  const isNode = hosts.length > 0;
  const altNames = hosts.map((host) => (isIP(host) === 0 ? { type: 2, value: host } : { type: 7, ip: host }));
  certificate.setExtensions([
    ...(isNode ? [{ name: 'subjectAltName', altNames }] : []),
    // Nodes act as both client and server. Clients get no serverAuth, so they cannot impersonate a node.
    { name: 'extKeyUsage', clientAuth: true, serverAuth: isNode },
  ]);
  return issueCertificate(certificate, authority);
}

/** Reissues a certificate with the same key and a new validity period. Adds whatever RFC 5280 requires and it lacks. */
export function renewCertificate(authority: Certificate, cert: string, days: number): string {
  const certificate = forge.pki.certificateFromPem(cert);
  certificate.setSubject(asCertificateFields(subjectOf(certificate).map(withValidStringType)));
  setValidityPeriod(certificate, days);
  return issueCertificate(certificate, authority);
}

function newUnsignedCertificate(name: string, key: KeyObject, days: number): forge.pki.Certificate {
  const certificate = forge.pki.createCertificate();
  certificate.publicKey = forge.pki.publicKeyFromPem(key.export({ type: 'spki', format: 'pem' }));
  certificate.setSubject(asCertificateFields([{ name: COMMON_NAME, value: name, valueTagClass: UTF8 }]));
  setValidityPeriod(certificate, days);
  return certificate;
}

function setValidityPeriod(certificate: forge.pki.Certificate, days: number): void {
  certificate.validity.notBefore = new Date(Date.now() - BACKDATE_MS);
  certificate.validity.notAfter = new Date(Date.now() + days * DAY_MS);
}

function selfSign(certificate: forge.pki.Certificate, key: string): string {
  certificate.setExtensions([
    { name: 'basicConstraints', cA: true, critical: true },
    { name: 'keyUsage', keyCertSign: true, cRLSign: true, critical: true },
    { name: 'subjectKeyIdentifier' },
  ]);
  certificate.setIssuer(certificate.subject.attributes);
  return signCertificate(certificate, key);
}

function issueCertificate(certificate: forge.pki.Certificate, authority: Certificate): string {
  const issuer = forge.pki.certificateFromPem(authority.cert);
  const kept = (certificate.extensions as Extension[]).filter(({ name = '' }) => !KEY_IDENTIFIERS.includes(name));
  const usage = { name: 'keyUsage', digitalSignature: true, keyEncipherment: true, critical: true };
  certificate.setExtensions([
    ...kept,
    ...(kept.some(({ name }) => name === usage.name) ? [] : [usage]),
    { name: 'subjectKeyIdentifier' },
    { name: 'authorityKeyIdentifier', keyIdentifier: keyIdentifierOf(issuer) },
  ]);
  // Some verifiers compare names byte for byte, so the issuer keeps the string types of the CA's subject.
  certificate.setIssuer(asCertificateFields(subjectOf(issuer)));
  return signCertificate(certificate, authority.key);
}

/** Returns the CA's key identifier or, if it has none, the one that {@link upgradeAuthority} will give it. */
function keyIdentifierOf(authority: forge.pki.Certificate): string {
  const stated = authority.getExtension('subjectKeyIdentifier') as { subjectKeyIdentifier: string } | null;
  return stated
    ? forge.util.hexToBytes(stated.subjectKeyIdentifier)
    : forge.pki.getPublicKeyFingerprint(authority.publicKey).getBytes();
}

/** Returns the subject of a parsed certificate. node-forge encodes a UTF8String on writing but does not decode it. */
function subjectOf({ subject }: forge.pki.Certificate): Attribute[] {
  return (subject.attributes as unknown as Attribute[]).map((one) =>
    one.valueTagClass === UTF8 ? { ...one, value: forge.util.decodeUtf8(one.value) } : one,
  );
}

/** Turns a PrintableString that holds other characters, such as `_` or `@`, into a UTF8String. */
function withValidStringType(attribute: Attribute): Attribute {
  const isInvalid = attribute.valueTagClass === PRINTABLESTRING && !PRINTABLE.test(attribute.value);
  return isInvalid ? { ...attribute, valueTagClass: UTF8 } : attribute;
}

/** The type declarations of node-forge give `valueTagClass` the wrong enum. */
function asCertificateFields(attributes: readonly Attribute[]): forge.pki.CertificateField[] {
  return attributes as unknown as forge.pki.CertificateField[];
}

function signCertificate(certificate: forge.pki.Certificate, key: string): string {
  // A first byte below 0x80 keeps the serial number positive.
  certificate.serialNumber = `01${randomBytes(15).toString('hex')}`;
  certificate.sign(forge.pki.privateKeyFromPem(key), forge.md.sha256.create());
  return forge.pki.certificateToPem(certificate).replaceAll('\r', '');
}

export async function newPrivateKey(): Promise<string> {
  const { privateKey } = await promisify(generateKeyPair)('rsa', { modulusLength: RSA_BITS });
  return privateKey.export({ type: 'pkcs1', format: 'pem' });
}
