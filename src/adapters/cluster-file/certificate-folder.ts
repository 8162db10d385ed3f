/**
 * Creates and renews the certificates in the `certs` folder next to a cluster file, for `fulcrum certs`. Other machines
 * hold copies of the private keys, or the only copies, so a key is replaced only on request.
 */
import { createPrivateKey, createPublicKey, X509Certificate, type KeyObject } from 'node:crypto';
import { lstatSync } from 'node:fs';
import { mkdir, readdir } from 'node:fs/promises';
import { isIPv6, SocketAddress } from 'node:net';
import { dirname, join } from 'node:path';
import { invalidArgument, messageOf } from '../../core/errors.js';
import { ignoreInGit } from '../disk/git-ignore.js';
import { PRIVATE_FOLDER } from '../disk/private-files.js';
import { readText } from '../disk/text-files.js';
import { writeUserFile } from '../disk/user-files.js';
import {
  newAuthority,
  newCertificate,
  newPrivateKey,
  renewCertificate,
  upgradeAuthority,
  type Certificate,
} from '../system/certificates.js';

const CA_FILE_STEM = 'ca';
const CA_VALIDITY_DAYS = 3_650;
const LOOPBACK = ['localhost', '127.0.0.1', '::1'];

type Role = 'node' | 'client';
type Extension = 'pem' | 'key';

interface KeyOptions {
  /** Replace the private key. */
  readonly newKey?: boolean;
}

interface StoredSubject {
  /** The hosts in the certificate, apart from loopback. */
  readonly hosts: readonly string[];
  /** The key to certify. Absent if a new one is needed. */
  readonly publicKey?: KeyObject;
  /** Why the key file in this folder cannot be used with the certificate. */
  readonly keyProblem?: string | undefined;
}

export interface IssuedCertificate extends Omit<StoredSubject, 'publicKey'> {
  readonly name: string;
  readonly newKey: boolean;
}

interface Renewal {
  readonly renewed: string[];
  readonly failed: { readonly name: string; readonly reason: string }[];
}

export class CertificateFolder {
  readonly path: string;

  constructor(clusterFile: string) {
    this.path = join(dirname(clusterFile), 'certs');
  }

  /** A broken symbolic link counts as a file, because its target may be on a volume that is not mounted. */
  has(name: string, extension: Extension = 'pem'): boolean {
    return lstatSync(this.#filePath(name, extension), { throwIfNoEntry: false }) !== undefined;
  }

  /** Returns the names of all certificates except the CA's. */
  async names(): Promise<string[]> {
    const files = (await readdir(this.path)).filter((file) => file.endsWith('.pem') && !file.startsWith('._'));
    return files
      .map((file) => file.slice(0, -'.pem'.length))
      .filter((name) => name !== CA_FILE_STEM)
      .sort();
  }

  /** Returns the certificate authority (CA), creating it if neither of its files exists. */
  async authority(title: string): Promise<Certificate> {
    if (this.#hasAuthority()) return this.#readAuthority();
    await mkdir(this.path, { recursive: true, mode: PRIVATE_FOLDER });
    const made = await newAuthority(title, CA_VALIDITY_DAYS);
    await this.#write(CA_FILE_STEM, made.cert, made.key);
    return made;
  }

  /** Reads the files of a node or client. Throws INVALID_ARGUMENT if they are unusable or belong to another role. */
  async inspect(name: string, role: Role, { newKey = false }: KeyOptions = {}): Promise<StoredSubject> {
    const refuse = (cause: unknown): never => {
      throw invalidArgument(`${messageOf(cause)}. Nothing was changed. Fix the file, or move it away.`, cause);
    };
    if (name === CA_FILE_STEM) throw takenNameError(name, 'CA', role);
    const cert = this.has(name) ? await this.#read(name, 'pem', parseCertificate).catch(refuse) : undefined;
    if (cert !== undefined && roleOf(cert) !== role) throw takenNameError(name, roleOf(cert), role);
    const hosts = cert === undefined ? [] : certifiedHosts(hostsIn(cert));
    const hasKey = this.has(name, 'key');
    if (newKey || (cert === undefined && !hasKey)) return { hosts };
    const publicKey = cert?.publicKey ?? (await this.#read(name, 'key', createPublicKey).catch(refuse));
    if (publicKey.asymmetricKeyType !== 'rsa') {
      const remedy = `To replace the key, run: npx fulcrum certs ${role} ${name} --new-key`;
      throw invalidArgument(
        `Only RSA keys can be certified, and ${name} has another type. Nothing was changed. ${remedy}`,
      );
    }
    const keyProblem = cert && hasKey ? await this.#readKeyOf(name, cert).then(() => undefined, messageOf) : undefined;
    return { hosts, publicKey, keyProblem };
  }

  /** Issues a node certificate that is valid for the given hosts and for loopback. */
  async addNode(id: string, hosts: readonly string[], days: number, options?: KeyOptions): Promise<IssuedCertificate> {
    return this.#issue(id, [...certifiedHosts(hosts), ...LOOPBACK], days, await this.inspect(id, 'node', options));
  }

  async addClient(name: string, days: number, options?: KeyOptions): Promise<IssuedCertificate> {
    return this.#issue(name, [], days, await this.inspect(name, 'client', options));
  }

  /**
   * Reissues every node and client certificate, keeping the private keys. A bad file does not stop the others. Reissues
   * the CA's certificate only if an earlier release created it without a key identifier.
   */
  async renew(days: number): Promise<Renewal> {
    const stored = await this.#readAuthority();
    const upgraded = upgradeAuthority(stored);
    if (upgraded !== undefined) await this.#write(CA_FILE_STEM, upgraded);
    const authority = { ...stored, cert: upgraded ?? stored.cert };
    const renewal: Renewal = { renewed: upgraded === undefined ? [] : [CA_FILE_STEM], failed: [] };
    for (const name of await this.names()) {
      try {
        const cert = await this.#read(name, 'pem', parseCertificate);
        // Signing another CA's certificate would make the cluster trust everything that CA issues.
        if (cert.ca) continue;
        requireRsa(cert, this.#filePath(name, 'pem'));
        await this.#write(name, renewCertificate(authority, cert.toString(), days));
        renewal.renewed.push(name);
      } catch (error) {
        renewal.failed.push({ name, reason: messageOf(error) });
      }
    }
    return renewal;
  }

  async #issue(
    name: string,
    hosts: readonly string[],
    days: number,
    stored: StoredSubject,
  ): Promise<IssuedCertificate> {
    const authority = await this.#readAuthority();
    const key = stored.publicKey === undefined ? await newPrivateKey() : undefined;
    const publicKey = stored.publicKey ?? createPublicKey(key!);
    await this.#write(name, newCertificate(authority, { name, hosts, publicKey }, days), key);
    return { name, hosts: certifiedHosts(hosts), newKey: key !== undefined, keyProblem: stored.keyProblem };
  }

  #hasAuthority(): boolean {
    return this.has(CA_FILE_STEM) || this.has(CA_FILE_STEM, 'key');
  }

  async #readAuthority(): Promise<Certificate> {
    try {
      const { cert, parsed } = await this.#read(CA_FILE_STEM, 'pem', (text) => ({
        cert: text,
        parsed: parseCertificate(text),
      }));
      requireRsa(parsed, this.#filePath(CA_FILE_STEM, 'pem'));
      return { cert, key: await this.#readKeyOf(CA_FILE_STEM, parsed) };
    } catch (cause) {
      const remedy = this.#hasAuthority()
        ? "Put the CA's ca.pem and ca.key into that folder, or use the machine that has them. Every node has a copy of ca.pem."
        : 'Use the machine that has the CA. For a new cluster, create one with `npx fulcrum certs create`.';
      throw invalidArgument(
        `Issuing certificates requires the CA, but ${messageOf(cause)}. Nothing was changed. ${remedy}`,
        cause,
      );
    }
  }

  /** Returns the private key in PEM form. Throws unless it matches the certificate. */
  async #readKeyOf(name: string, cert: X509Certificate): Promise<string> {
    const key = await this.#read(name, 'key', createPrivateKey);
    if (!cert.checkPrivateKey(key)) throw new Error(`${this.#filePath(name, 'key')} is not the key of ${name}.pem`);
    return key.export({ type: 'pkcs1', format: 'pem' });
  }

  async #read<T>(name: string, extension: Extension, parse: (text: string) => T): Promise<T> {
    const file = this.#filePath(name, extension);
    const text = await readText(file).catch((cause: unknown) => {
      const isMissing = (cause as NodeJS.ErrnoException).code === 'ENOENT';
      throw new Error(`${file} ${isMissing ? 'does not exist' : `cannot be read: ${messageOf(cause)}`}`, { cause });
    });
    try {
      // OpenSSL rejects the indentation and empty lines that pasting adds.
      return parse(text.trimStart().replaceAll(/\s*[\r\n]\s*/g, '\n'));
    } catch (cause) {
      const content = extension === 'pem' ? 'certificate' : 'unencrypted private key';
      throw new Error(`${file} holds no ${content} in PEM form`, { cause });
    }
  }

  /** Writes the key, if any, then the certificate. A reader in between detects the mismatch and ignores the pair. */
  async #write(name: string, cert: string, key?: string): Promise<void> {
    // The manual keeps the tokens of users in this folder too.
    await ignoreInGit(this.path, '*.key', '*.token');
    if (key !== undefined) await writeUserFile(this.#filePath(name, 'key'), key);
    await writeUserFile(this.#filePath(name, 'pem'), cert);
  }

  #filePath(name: string, extension: Extension): string {
    return join(this.path, `${name}.${extension}`);
  }
}

/** Returns the distinct hosts in one spelling each, without the loopback hosts that every node certificate has. */
export function certifiedHosts(hosts: readonly string[]): string[] {
  const spelled = hosts.map((host) =>
    isIPv6(host) ? new SocketAddress({ address: host, family: 'ipv6' }).address : host,
  );
  return [...new Set(spelled)].filter((host) => !LOOPBACK.includes(host));
}

function parseCertificate(text: string): X509Certificate {
  return new X509Certificate(text);
}

function requireRsa({ publicKey }: X509Certificate, file: string): void {
  if (publicKey.asymmetricKeyType !== 'rsa') throw new Error(`${file} is not for an RSA key, the only supported type`);
}

function hostsIn({ subjectAltName = '' }: X509Certificate): string[] {
  return Array.from(subjectAltName.matchAll(/(?:DNS|IP Address):([^,\s]+)/g), ([, host]) => host!);
}

function roleOf(cert: X509Certificate): Role | 'CA' {
  if (cert.ca) return 'CA';
  return hostsIn(cert).length > 0 ? 'node' : 'client';
}

function takenNameError(name: string, owner: Role | 'CA', role: Role): Error {
  return invalidArgument(
    `${name}.pem and ${name}.key belong to a ${owner}. Nothing was changed. Give the ${role} another name.`,
  );
}
