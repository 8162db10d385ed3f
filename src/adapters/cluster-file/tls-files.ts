/**
 * Reads the certificates and keys that a program, a cluster file or a command line names. They are checked before anything
 * is dialled: what OpenSSL says of them later helps nobody.
 */
import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { types } from 'node:util';
import type { FulcrumError } from '../../core/errors.js';
import { invalidArgument } from '../../core/errors.js';
import { ROOT } from '../../core/rights.js';
import { checkOptions, type OptionNames } from '../../core/option-names.js';
import type { Credentials, Tls } from '../../ports/tls.js';
import { readFileSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { ClusterFile } from './cluster-file.js';
import { readSecret, rootToken } from './cluster-secret.js';

/** PEM, as text or as the bytes of a file. */
export interface TlsOptions {
  /** The authority, or several, whose signature makes a node believed. */
  readonly ca: string | Uint8Array;
  /** What this client shows; where there are authorities in between, with theirs behind it. */
  readonly cert: string | Uint8Array;
  /** The private key of `cert`, without a passphrase. */
  readonly key: string | Uint8Array;
  /** What the certificates of nodes must name; by default, each the host that is dialled. */
  readonly name?: string | undefined;
}

/** How the parts are called where one is wrong: by option, or by file. */
type TlsNames = Readonly<Record<'ca' | 'cert' | 'key', string>>;

const TLS: OptionNames<TlsOptions> = { ca: true, cert: true, key: true, name: true };
const OPTION_NAMES: TlsNames = { ca: 'tls.ca', cert: 'tls.cert', key: 'tls.key' };

/** Throws INVALID_ARGUMENT saying which part is wrong, and what to do. */
export function checkedTls(given: TlsOptions, names: TlsNames = OPTION_NAMES): Tls {
  if (given instanceof CurrentTls) return given;
  if (!isObject(given)) throw refusal('tls must be { ca, cert, key, name? }, each in PEM form');
  checkOptions('tls', given, TLS);
  const { name } = given;
  if (name !== undefined && (typeof name !== 'string' || name === '')) {
    throw refusal('tls.name must be what the certificates of nodes name, or left out');
  }
  const tls = {
    ca: bytesOf(given.ca, names.ca),
    cert: bytesOf(given.cert, names.cert),
    key: bytesOf(given.key, names.key),
  };
  certificateIn(tls.ca, names.ca);
  if (!certificateIn(tls.cert, names.cert).checkPrivateKey(keyIn(tls.key, names.key))) {
    throw refusal(`${names.key} is not the key of ${names.cert}: give the two that were made together`);
  }
  refuseUnusable(tls, names);
  return name === undefined ? tls : { ...tls, name };
}

/** Whatever else OpenSSL has against them: a key that is too small, an authority in between that is none. */
function refuseUnusable({ ca, cert, key }: Tls, names: TlsNames): void {
  const [caPem, certPem, keyPem] = [ca, cert, key].map((pem) => Buffer.from(pem));
  try {
    createSecureContext({ ca: caPem, cert: certPem, key: keyPem });
  } catch (cause) {
    const why = (cause as Error).message;
    throw refusal(`${names.cert}, ${names.key} and ${names.ca} cannot be used together: ${why}`, cause);
  }
}

function bytesOf(pem: unknown, name: string): Uint8Array {
  if (typeof pem === 'string') return Buffer.from(pem);
  if (types.isUint8Array(pem)) return pem;
  throw refusal(`${name} is missing: TLS takes ca, cert and key together, each in PEM form, as text or bytes`);
}

function certificateIn(pem: Uint8Array, name: string): X509Certificate {
  try {
    // The parser takes other forms as well, which a connection does not.
    if (!Buffer.from(pem).includes('-----BEGIN ')) throw new Error('there is no -----BEGIN in it');
    return new X509Certificate(pem);
  } catch (cause) {
    throw refusal(`${name} holds no certificate in PEM form, which begins with -----BEGIN CERTIFICATE-----`, cause);
  }
}

function keyIn(pem: Uint8Array, name: string): KeyObject {
  try {
    return createPrivateKey(Buffer.from(pem));
  } catch (cause) {
    const form = 'which begins with -----BEGIN PRIVATE KEY----- and needs no passphrase';
    throw refusal(`${name} holds no private key in PEM form, ${form}`, cause);
  }
}

function isObject(value: unknown): boolean {
  return typeof value === 'object' && value !== null;
}

function refusal(problem: string, cause?: unknown): FulcrumError {
  return invalidArgument(`${problem}. Nothing was dialled.`, cause);
}

/** One side's three files. */
interface TlsPaths extends TlsNames {
  readonly name?: string | undefined;
}

/** What a node shows to those who dial it, and to those it dials; undefined: connections are plain. */
export async function nodeTls({ file, topology: { tls } }: ClusterFile, id: string): Promise<Tls | undefined> {
  if (tls === undefined) return undefined;
  const own = (path: string): string => path.replaceAll('{id}', id);
  return readTls({ ca: tls.ca, cert: own(tls.cert), key: own(tls.key), name: tls.name }, dirname(file));
}

/** What clients show that have this cluster's file: whoever may read the secret beside it is its first user. */
export async function clientCredentials({ file, topology: { tls } }: ClusterFile): Promise<Credentials> {
  const shown = tls && (await readTls({ ca: tls.ca, ...tls.client, name: tls.name }, dirname(file)));
  // Machines that know each other by certificates may have other secrets.
  if (shown !== undefined && new X509Certificate(shown.cert).subject === `CN=${ROOT}`) return { tls: shown };
  const secret = await readSecret(file).catch(() => undefined);
  return { tls: shown, token: secret && rootToken(secret) };
}

/** Paths are relative to `folder`. Throws INVALID_ARGUMENT naming the file that is of no use, and why. */
export async function readTls({ ca, cert, key, name }: TlsPaths, folder: string): Promise<Tls> {
  const paths = { ca: resolve(folder, ca), cert: resolve(folder, cert), key: resolve(folder, key) };
  // One after the other: of several files that are missing, the error names the same one every time.
  const files = { ca: await read(paths.ca), cert: await read(paths.cert), key: await read(paths.key), name };
  return new CurrentTls(checkedTls(files, paths), paths);
}

/** What the three files hold now. Half of a change, or a mistake, is not taken: what was there before goes on. */
class CurrentTls implements Tls {
  readonly name: string | undefined;
  readonly #paths: TlsNames;
  #tls: Tls;
  #seen: string;

  constructor(tls: Tls, paths: TlsNames) {
    this.name = tls.name;
    this.#tls = tls;
    this.#paths = paths;
    this.#seen = changesOf(paths);
  }

  get ca(): Uint8Array {
    return this.#tls.ca;
  }

  get cert(): Uint8Array {
    return this.#tls.cert;
  }

  get key(): Uint8Array {
    return this.#tls.key;
  }

  refresh(): void {
    const now = changesOf(this.#paths);
    if (now === this.#seen) return;
    this.#seen = now;
    const { ca, cert, key } = this.#paths;
    try {
      const files = { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key), name: this.name };
      this.#tls = checkedTls(files, this.#paths);
    } catch (error) {
      const message = `The changed TLS files were not loaded, so the previous certificate stays in use until ${cert}, its key or the CA file changes again.`;
      process.emitWarning(message, { code: 'FULCRUM_TLS_RELOAD', detail: (error as Error).message });
    }
  }
}

function changesOf({ ca, cert, key }: TlsNames): string {
  return [ca, cert, key].map((path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs).join(' ');
}

async function read(path: string): Promise<Uint8Array> {
  try {
    return await readFile(path);
  } catch (cause) {
    const why = (cause as NodeJS.ErrnoException).code === 'ENOENT' ? 'is not there' : (cause as Error).message;
    const message = `TLS needs ${path}, which cannot be read: ${why}. Nothing was dialled. "npx fulcrum certs create" makes certificates.`;
    throw invalidArgument(message, cause);
  }
}
