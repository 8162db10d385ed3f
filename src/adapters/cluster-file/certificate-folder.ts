/** Creates and renews the certificates in the `certs` folder next to a cluster file, for `fulcrum certs`. */
import { mkdir, readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { invalidArgument } from '../../core/errors.js';
import { exists, PRIVATE_FOLDER, writeFileAtomic } from '../disk/private-files.js';
import {
  newAuthority,
  newCertificate,
  renewCertificate,
  upgradeAuthority,
  type Certificate,
} from '../system/certificates.js';

const CA_FILE_STEM = 'ca';
const CA_VALIDITY_DAYS = 3_650;
const LOOPBACK = ['localhost', '127.0.0.1', '::1'];

export class CertificateFolder {
  readonly path: string;

  constructor(clusterFile: string) {
    this.path = join(dirname(clusterFile), 'certs');
  }

  has(name: string): boolean {
    return exists(this.#filePath(name, 'pem'));
  }

  /** Returns the certificate authority (CA), creating it if necessary. */
  async authority(title: string): Promise<Certificate> {
    if (this.has(CA_FILE_STEM)) return this.#readAuthority();
    await mkdir(this.path, { recursive: true, mode: PRIVATE_FOLDER });
    return this.#write(CA_FILE_STEM, await newAuthority(title, CA_VALIDITY_DAYS));
  }

  /** Issues a node certificate that is valid for the given hosts and for loopback. */
  async addNode(id: string, hosts: readonly string[], days: number): Promise<void> {
    const names = [...new Set([...hosts, ...LOOPBACK])];
    await this.#write(id, await newCertificate(await this.#readAuthority(), id, names, days));
  }

  async addClient(name: string, days: number): Promise<void> {
    await this.#write(name, await newCertificate(await this.#readAuthority(), name, [], days));
  }

  /**
   * Reissues every node and client certificate, keeping the private keys. Reissues the CA's certificate only if an
   * earlier release created it without a key identifier. Returns the renewed names.
   */
  async renew(days: number): Promise<readonly string[]> {
    const stored = await this.#readAuthority();
    const upgraded = upgradeAuthority(stored);
    if (upgraded !== undefined) await writeFileAtomic(this.#filePath(CA_FILE_STEM, 'pem'), upgraded);
    const authority = { ...stored, cert: upgraded ?? stored.cert };
    const files = await readdir(this.path);
    const names = files.filter((file) => file.endsWith('.pem')).map((file) => file.slice(0, -'.pem'.length));
    const leaves = names.filter((name) => name !== CA_FILE_STEM).sort();
    for (const name of leaves) {
      const cert = await readFile(this.#filePath(name, 'pem'), 'utf8');
      await writeFileAtomic(this.#filePath(name, 'pem'), renewCertificate(authority, cert, days));
    }
    return upgraded === undefined ? leaves : [CA_FILE_STEM, ...leaves];
  }

  async #readAuthority(): Promise<Certificate> {
    try {
      const [cert, key] = await Promise.all(
        ['pem', 'key'].map((form) => readFile(this.#filePath(CA_FILE_STEM, form), 'utf8')),
      );
      return { cert: cert!, key: key! };
    } catch (cause) {
      const message =
        `Issuing certificates requires the CA, but ${this.#filePath(CA_FILE_STEM, 'key')} or its certificate cannot be ` +
        'read. Nothing was changed. Use the machine that has the CA, or create one with `npx fulcrum certs create`.';
      throw invalidArgument(message, cause);
    }
  }

  /** Writes the key, then the certificate. A reader in between detects the mismatch and ignores the pair. */
  async #write(name: string, made: Certificate): Promise<Certificate> {
    await writeFileAtomic(this.#filePath(name, 'key'), made.key);
    await writeFileAtomic(this.#filePath(name, 'pem'), made.cert);
    return made;
  }

  #filePath(name: string, form: string): string {
    return join(this.path, `${name}.${form}`);
  }
}
