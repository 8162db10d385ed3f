/** Creates and renews the certificates in the `certs` folder next to a cluster file, for `fulcrum certs`. */
import { mkdir, readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { invalidArgument } from '../../core/errors.js';
import { exists, PRIVATE_FOLDER, writeFileAtomic } from '../disk/private-files.js';
import { newAuthority, newCertificate, renewed, upgradedAuthority, type Certificate } from '../system/certificates.js';

const AUTHORITY = 'ca';
const AUTHORITY_DAYS = 3_650;
const LOOPBACK = ['localhost', '127.0.0.1', '::1'];

export class CertificateFolder {
  readonly path: string;

  constructor(clusterFile: string) {
    this.path = join(dirname(clusterFile), 'certs');
  }

  has(name: string): boolean {
    return exists(this.#file(name, 'pem'));
  }

  /** Returns the certificate authority (CA), creating it if necessary. */
  async authority(title: string): Promise<Certificate> {
    if (this.has(AUTHORITY)) return this.#authority();
    await mkdir(this.path, { recursive: true, mode: PRIVATE_FOLDER });
    return this.#write(AUTHORITY, await newAuthority(title, AUTHORITY_DAYS));
  }

  /** Issues a node certificate that is valid for the given hosts and for loopback. */
  async addNode(id: string, hosts: readonly string[], days: number): Promise<void> {
    const names = [...new Set([...hosts, ...LOOPBACK])];
    await this.#write(id, await newCertificate(await this.#authority(), id, names, days));
  }

  async addClient(name: string, days: number): Promise<void> {
    await this.#write(name, await newCertificate(await this.#authority(), name, [], days));
  }

  /**
   * Reissues every node and client certificate, keeping the private keys. Reissues the CA's certificate only if an
   * earlier release created it without a key identifier. Returns the renewed names.
   */
  async renew(days: number): Promise<readonly string[]> {
    const stored = await this.#authority();
    const upgraded = upgradedAuthority(stored);
    if (upgraded !== undefined) await writeFileAtomic(this.#file(AUTHORITY, 'pem'), upgraded);
    const authority = { ...stored, cert: upgraded ?? stored.cert };
    const files = await readdir(this.path);
    const names = files.filter((file) => file.endsWith('.pem')).map((file) => file.slice(0, -'.pem'.length));
    const leaves = names.filter((name) => name !== AUTHORITY).sort();
    for (const name of leaves) {
      const cert = await readFile(this.#file(name, 'pem'), 'utf8');
      await writeFileAtomic(this.#file(name, 'pem'), renewed(authority, cert, days));
    }
    return upgraded === undefined ? leaves : [AUTHORITY, ...leaves];
  }

  async #authority(): Promise<Certificate> {
    try {
      const [cert, key] = await Promise.all(
        ['pem', 'key'].map((form) => readFile(this.#file(AUTHORITY, form), 'utf8')),
      );
      return { cert: cert!, key: key! };
    } catch (cause) {
      const message =
        `Issuing certificates requires the CA, but ${this.#file(AUTHORITY, 'key')} or its certificate cannot be ` +
        'read. Nothing was changed. Use the machine that has the CA, or create one with `npx fulcrum certs create`.';
      throw invalidArgument(message, cause);
    }
  }

  /** Writes the key, then the certificate. A reader in between detects the mismatch and ignores the pair. */
  async #write(name: string, made: Certificate): Promise<Certificate> {
    await writeFileAtomic(this.#file(name, 'key'), made.key);
    await writeFileAtomic(this.#file(name, 'pem'), made.cert);
    return made;
  }

  #file(name: string, form: string): string {
    return join(this.path, `${name}.${form}`);
  }
}
