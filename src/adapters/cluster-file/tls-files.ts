/**
 * Loads TLS certificates and keys, and validates them before connecting because OpenSSL's handshake errors are obscure.
 */
import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { types } from 'node:util';
import type { FulcrumError } from '../../core/errors.js';
import { invalidArgument } from '../../core/errors.js';
import { ROOT } from '../../core/access/permissions.js';
import { checkOptions, type OptionNames } from '../../core/options/option-names.js';
import type { Credentials, Tls } from '../../ports/tls.js';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { ClusterFile } from './cluster-file.js';
import { readSecret, rootToken } from './cluster-secret.js';

/** Mutual TLS settings. Certificates and keys are PEM content (strings or bytes), not paths. */
export interface TlsOptions {
  /** One or more CA certificates used to verify nodes. */
  readonly ca: string | Uint8Array;
  /** The client certificate, followed by any intermediate certificates. */
  readonly cert: string | Uint8Array;
  /** The private key of `cert`, without a passphrase. */
  readonly key: string | Uint8Array;
  /** The name that node certificates must match. Defaults to the host being connected to. */
  readonly name?: string | undefined;
}

/** The option names or file paths to use in error messages. */
type TlsNames = Readonly<Record<'ca' | 'cert' | 'key', string>>;

const ALLOWED_TLS_OPTIONS: OptionNames<TlsOptions> = { ca: true, cert: true, key: true, name: true };
const OPTION_NAMES: TlsNames = { ca: 'tls.ca', cert: 'tls.cert', key: 'tls.key' };

/** Validates TLS options. Throws INVALID_ARGUMENT with the invalid option and the remedy. */
export function validateTls(given: TlsOptions, names: TlsNames = OPTION_NAMES): Tls {
  if (given instanceof ReloadingTls) return given;
  if (!isObject(given)) throw invalidTlsError('tls must be { ca, cert, key, name? }, each in PEM form');
  checkOptions('tls', given, ALLOWED_TLS_OPTIONS);
  const { name } = given;
  if (name !== undefined && (typeof name !== 'string' || name.trim() === '')) {
    throw invalidTlsError("tls.name must be the host name in the nodes' certificates, or omitted");
  }
  const tls = {
    ca: bytesOf(given.ca, names.ca),
    cert: bytesOf(given.cert, names.cert),
    key: bytesOf(given.key, names.key),
  };
  parseCertificate(tls.ca, names.ca);
  if (!parseCertificate(tls.cert, names.cert).checkPrivateKey(parsePrivateKey(tls.key, names.key))) {
    throw invalidTlsError(`${names.key} is not the key of ${names.cert}: use a matching key and certificate`);
  }
  checkSecureContext(tls, names);
  return name === undefined ? tls : { ...tls, name: name.trim() };
}

/** Runs OpenSSL's own checks, which reject a weak key or a malformed intermediate certificate, for example. */
function checkSecureContext({ ca, cert, key }: Tls, names: TlsNames): void {
  const [caPem, certPem, keyPem] = [ca, cert, key].map((pem) => Buffer.from(pem));
  try {
    createSecureContext({ ca: caPem, cert: certPem, key: keyPem });
  } catch (cause) {
    const why = (cause as Error).message;
    throw invalidTlsError(`${names.cert}, ${names.key} and ${names.ca} cannot be used together: ${why}`, cause);
  }
}

function bytesOf(pem: unknown, name: string): Uint8Array {
  // OpenSSL finds a -----BEGIN marker only at the start of a line.
  if (typeof pem === 'string') return Buffer.from(pem.trimStart());
  if (types.isUint8Array(pem)) return bytesOf(Buffer.from(pem).toString(), name);
  throw invalidTlsError(`${name} is missing: TLS takes ca, cert and key together, each in PEM form, as text or bytes`);
}

function parseCertificate(pem: Uint8Array, name: string): X509Certificate {
  try {
    // X509Certificate also accepts DER, but TLS connections require PEM.
    if (!Buffer.from(pem).includes('-----BEGIN ')) throw new Error('the -----BEGIN line is missing');
    return new X509Certificate(pem);
  } catch (cause) {
    throw invalidTlsError(
      `${name} holds no certificate in PEM form, which begins with -----BEGIN CERTIFICATE-----`,
      cause,
    );
  }
}

function parsePrivateKey(pem: Uint8Array, name: string): KeyObject {
  try {
    return createPrivateKey(Buffer.from(pem));
  } catch (cause) {
    const form = 'The key must begin with -----BEGIN PRIVATE KEY----- and need no passphrase';
    throw invalidTlsError(`${name} holds no private key in PEM form. ${form}`, cause);
  }
}

function isObject(value: unknown): boolean {
  return typeof value === 'object' && value !== null;
}

function invalidTlsError(problem: string, cause?: unknown): FulcrumError {
  return invalidArgument(`${problem}. No connection was attempted.`, cause);
}

/** Paths of the CA certificate, certificate and private key. */
interface TlsPaths extends TlsNames {
  readonly name?: string | undefined;
}

/** Loads a node's certificate for inbound and outbound connections. Returns undefined if the cluster has no TLS. */
export async function loadNodeTls({ file, topology: { tls } }: ClusterFile, id: string): Promise<Tls | undefined> {
  if (tls === undefined) return undefined;
  const own = (path: string): string => path.replaceAll('{id}', id);
  return readTls({ ca: tls.ca, cert: own(tls.cert), key: own(tls.key), name: tls.name }, dirname(file));
}

/** Returns the first node certificate whose key is on this machine, if any. */
export async function loadAnyNodeTls(cluster: ClusterFile): Promise<Tls | undefined> {
  for (const { id } of cluster.topology.nodes) {
    const tls = await loadNodeTls(cluster, id).catch(() => undefined);
    if (tls !== undefined) return tls;
  }
  return undefined;
}

/**
 * Loads client credentials from a cluster file. A client that can read the cluster secret authenticates as root. A
 * node's machine has the secret but no client certificate, so there the client presents the node's certificate.
 */
export async function clientCredentials(cluster: ClusterFile): Promise<Credentials> {
  const { file } = cluster;
  const { tls } = cluster.topology;
  const secret = await readSecret(file).catch(() => undefined);
  const lacksClientFiles =
    tls !== undefined && ![tls.client.cert, tls.client.key].some((path) => existsSync(resolve(dirname(file), path)));
  const ofNode = lacksClientFiles && secret !== undefined ? await loadAnyNodeTls(cluster) : undefined;
  const shown = ofNode ?? (tls && (await readTls({ ca: tls.ca, ...tls.client, name: tls.name }, dirname(file))));
  // Authenticate with the root user's client certificate if there is one. A token derived from the local cluster secret
  // may be rejected, because TLS clusters need not share one secret.
  if (shown !== undefined && new X509Certificate(shown.cert).subject === `CN=${ROOT}`) return { tls: shown };
  // A cluster file without TLS is the user's choice of plain text.
  return { tls: shown, token: secret && rootToken(secret), allowPlaintext: tls === undefined };
}

/** Loads TLS files relative to `folder`. Throws INVALID_ARGUMENT with the unusable file and the reason. */
export async function readTls({ ca, cert, key, name }: TlsPaths, folder: string): Promise<Tls> {
  const paths = { ca: resolve(folder, ca), cert: resolve(folder, cert), key: resolve(folder, key) };
  // Read sequentially so that the error is deterministic if several files are missing.
  const files = { ca: await read(paths.ca), cert: await read(paths.cert), key: await read(paths.key), name };
  return new ReloadingTls(validateTls(files, paths), paths);
}

/** Reloads the TLS files when they change. Keeps the previous content if an update is partial or invalid. */
class ReloadingTls implements Tls {
  readonly name: string | undefined;
  readonly #paths: TlsNames;
  #tls: Tls;
  #lastModifiedTimes: string;

  constructor(tls: Tls, paths: TlsNames) {
    this.name = tls.name;
    this.#tls = tls;
    this.#paths = paths;
    this.#lastModifiedTimes = readModifiedTimes(paths);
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
    const now = readModifiedTimes(this.#paths);
    if (now === this.#lastModifiedTimes) return;
    this.#lastModifiedTimes = now;
    const { ca, cert, key } = this.#paths;
    try {
      const files = { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key), name: this.name };
      this.#tls = validateTls(files, this.#paths);
    } catch (error) {
      // The files may be fine, so the next refresh reads them again.
      if (['EMFILE', 'ENFILE'].includes((error as NodeJS.ErrnoException).code ?? ''))
        return void (this.#lastModifiedTimes = '');
      const message = `The changed TLS files were not loaded, so the previous certificate stays in use until ${cert}, its key or the CA file changes again.`;
      process.emitWarning(message, { code: 'FULCRUM_TLS_RELOAD', detail: (error as Error).message });
    }
  }
}

function readModifiedTimes({ ca, cert, key }: TlsNames): string {
  return [ca, cert, key].map((path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs).join(' ');
}

async function read(path: string): Promise<Uint8Array> {
  try {
    return await readFile(path);
  } catch (cause) {
    const why =
      (cause as NodeJS.ErrnoException).code === 'ENOENT' ? 'the file does not exist' : (cause as Error).message;
    const message = `TLS needs ${path}, which cannot be read: ${why}. No connection was attempted. Copy the file from the machine that has the CA. For a new cluster, run "npx fulcrum certs create", and for a new node, "npx fulcrum certs node ID".`;
    throw invalidArgument(message, cause);
  }
}

/** Returns the name under which a node knows a client, or undefined if the credentials have none. */
export function userOf({ token, tls }: Credentials): string | undefined {
  if (token !== undefined) return /^([^:]+):/.exec(token)?.[1];
  return tls && /^CN=(.+)$/m.exec(new X509Certificate(tls.cert).subject)?.[1];
}
