/**
 * Records which node owns a data folder, and detects copies of the folder. A node must never serve another node's
 * records, because their Paxos promises would count twice (docs/protocol.md rules 2 and 18). The identity file holds
 * the cluster and node names, their hash to detect corruption, and a stamp: a hash of the file's inode and creation
 * time, which no longer matches in a copy (rule 2e).
 */
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { mkdir, rename, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { FulcrumError, invalidArgument } from '../../core/errors.js';
import { requireNodePlatform } from '../system/platform.js';
import { isDiskError } from './disk-errors.js';
import { ignoreInGit } from './git-ignore.js';
import {
  exists,
  makePrivate,
  PRIVATE_FILE,
  PRIVATE_FOLDER,
  readIfExists,
  syncFolder,
  writeFileAtomic,
} from './private-files.js';
import { createStampFile, hasStampFiles, removeOldStampFiles, stampFileTime } from './stamp-files.js';
import { openFailure } from './store-failures.js';

interface DataFolderOptions {
  /** Path of the data folder. It is created if missing, and only the owning user may access its content. */
  readonly folder: string;
  readonly cluster: string;
  readonly node: string;
}

interface Identity {
  readonly cluster: string;
  readonly node: string;
  /** The identity file's inode, which detects a copy if the file has no `stamp`. Absent in old files. */
  readonly inode?: string | undefined;
  /** Hash of the cluster and node names. Absent in old files. */
  readonly fingerprint?: string | undefined;
  /** Hash of the identity file's inode and creation time, used to detect a copied data folder. Absent in old files. */
  readonly stamp?: string | undefined;
}

/**
 * The content of a data folder's identity.json, with the file system metadata that reveals whether the file was copied.
 */
interface IdentityFile {
  readonly text: string;
  readonly inode: string;
  readonly stamp: string;
}

/** Describes a restore that has begun to fill a data folder. Stored as JSON. */
export interface RestoreMarker {
  /** The restoring process and its start time. */
  readonly pid: number;
  readonly start: string;
  /** The command line that repeats the restore. */
  readonly command: string;
  /** All nodes that the command restores. */
  readonly nodes: readonly string[];
  /** Hash of the backup's manifest. Present once the restore has begun to move complete data into place. */
  readonly backup?: string;
}

/** The owner of a folder during a restore. No cluster can have this name, so every release refuses to open it. */
const RESTORE_OWNER = '(unfinished restore)';
const IDENTITY_FILE = 'identity.json';
const DAMAGE_FILE = 'damaged.txt';
export const DAMAGED_FOLDER_PREFIX = 'damaged-';
const DATA_SUBFOLDERS = ['store', 'log'];

export interface DataFolder {
  /**
   * False if file system metadata suggests that the data folder is a copy, such as a restored snapshot, and may
   * therefore lack recent writes.
   */
  readonly isOriginal: boolean;
  /**
   * Rewrites the identity file with its new inode and creation time, so that older copies of the data folder are
   * detected even if restored in place. Calls must not overlap. Throws if another process has changed the file.
   */
  stamp(): Promise<void>;
}

/** Throws {@link FulcrumError} if the folder belongs to another node or cluster, or is not writable. */
export async function openDataFolder(options: DataFolderOptions): Promise<DataFolder> {
  requireNodePlatform();
  const folder = resolve(options.folder);
  try {
    await mkdir(folder, { recursive: true, mode: PRIVATE_FOLDER });
    await makePrivate(folder);
    const file = join(folder, IDENTITY_FILE);
    // A folder with data but no identity file may be an outdated copy, so it is not treated as new.
    const isNew = ![IDENTITY_FILE, ...DATA_SUBFOLDERS].some((part) => exists(join(folder, part)));
    if (isNew) {
      await writeIdentity(file, options);
      await syncFolder(folder);
      await syncFolder(dirname(folder));
    }
    let known = await readIdentity(file);
    if (known !== undefined) checkFolderOwner(folder, known.text, options);
    // A node must also start on a full disk.
    await ignoreInGit(folder, '*').catch(() => undefined);
    const stamp = async (): Promise<void> => {
      // A changed identity file may mean that a copy replaced the folder while the node was running. Never mark that
      // copy as the original.
      if (!isDeepStrictEqual(await readIdentity(file), known))
        throw new Error(`${file} was changed by another process`);
      known = await writeIdentity(file, options);
      await syncFolder(folder);
      await removeOldStampFiles(folder, BigInt(known.inode));
    };
    return { isOriginal: known !== undefined && isOriginal(known, options), stamp };
  } catch (error) {
    throw error instanceof FulcrumError ? error : openFailure(folder, error);
  }
}

/**
 * Writes a marker file that tells the node's next start that its data is damaged. Synchronous because the process is
 * about to exit.
 */
export function markDamaged(folder: string, what: string): void {
  writeFileSync(join(folder, DAMAGE_FILE), `${what}\n`, { mode: PRIVATE_FILE, flush: true });
}

/** Returns the damage that an earlier process recorded, or undefined if there is none. */
export async function readDamageMarker(folder: string): Promise<string | undefined> {
  const file = join(folder, DAMAGE_FILE);
  const marker = await readIfExists(file).catch((cause: unknown) => {
    const message = `${file} marks this node's data as damaged, but cannot be read: ${(cause as Error).message}. Nothing was changed. Make the file readable and start the node again.`;
    throw invalidArgument(message, cause);
  });
  // Releases before 0.6.0 also recorded failed reads, which the verification of the store meets again if they persist.
  const text = marker?.toString();
  return /is damaged: (E[A-Z]+: |IO error: (?!.*No such file)|\S+ has an unreadable sector)/.test(text ?? '')
    ? undefined
    : text;
}

/** Moves the damaged data into a new `damaged-<time>` subfolder and returns its path. */
export async function quarantineDamagedData(folder: string): Promise<string> {
  const aside = join(folder, `${DAMAGED_FOLDER_PREFIX}${new Date().toISOString().replaceAll(/[:.]/g, '-')}`);
  await mkdir(aside, { mode: PRIVATE_FOLDER });
  for (const part of [...DATA_SUBFOLDERS, DAMAGE_FILE]) {
    await rename(join(folder, part), join(aside, part)).catch((error: unknown) => {
      if (!isDiskError(error, 'missing')) throw error;
    });
  }
  await syncFolder(folder);
  return aside;
}

/** Returns the owner of a data folder, or undefined if its identity file is missing or damaged. */
export async function ownerOf(folder: string): Promise<Pick<Identity, 'cluster' | 'node'> | undefined> {
  const found = parseIdentity((await readIfExists(join(folder, IDENTITY_FILE)))?.toString() ?? '');
  if (found?.fingerprint === undefined) return found;
  return found.fingerprint === hashOf([found.cluster, found.node]) ? found : undefined;
}

/** Writes the marker as the folder's identity file. The folder must hold no node's data. */
export async function writeRestoreMarker(folder: string, node: string, restore: RestoreMarker): Promise<void> {
  const text = JSON.stringify({ cluster: RESTORE_OWNER, node, restore }, null, 2);
  await ignoreInGit(folder, '*');
  await writeFileAtomic(join(folder, IDENTITY_FILE), `${text}\n`);
  await syncFolder(folder);
}

/** Returns undefined unless the folder's identity file is an intact restore marker. */
export async function readRestoreMarker(folder: string): Promise<RestoreMarker | undefined> {
  const text = (await readIfExists(join(folder, IDENTITY_FILE)))?.toString() ?? '';
  if (parseIdentity(text)?.cluster !== RESTORE_OWNER) return undefined;
  const { restore } = JSON.parse(text) as { restore?: RestoreMarker };
  return Array.isArray(restore?.nodes) && Number.isInteger(restore.pid) ? restore : undefined;
}

/** Completes a restore atomically, by replacing its marker with the node's identity. */
export async function replaceRestoreMarker(options: DataFolderOptions): Promise<void> {
  await writeIdentity(join(options.folder, IDENTITY_FILE), options);
  await syncFolder(options.folder);
}

async function readIdentity(file: string): Promise<IdentityFile | undefined> {
  const text = (await readIfExists(file))?.toString();
  if (text === undefined) return undefined;
  const { ino, birthtimeNs } = await stat(file, { bigint: true });
  return { text, ...stampOf(ino, (await stampFileTime(dirname(file), ino)) ?? birthtimeNs) };
}

async function writeIdentity(file: string, owner: Identity): Promise<IdentityFile> {
  if (!(await hasStampFiles(dirname(file)))) {
    const written = await replaceIdentity(file, owner, false);
    const { ino, birthtimeNs } = await stat(file, { bigint: true });
    // A birth time that has changed since the file was created is really its ctime.
    const isBirthTime = String(ino) !== written.inode || stampOf(ino, birthtimeNs).stamp === written.stamp;
    if (isBirthTime) return written;
  }
  return replaceIdentity(file, owner, true);
}

async function replaceIdentity(file: string, owner: Identity, withStampFile: boolean): Promise<IdentityFile> {
  let written!: IdentityFile;
  await writeFileAtomic(file, async ({ ino, birthtimeNs }) => {
    const { inode, stamp } = stampOf(ino, withStampFile ? await createStampFile(dirname(file), ino) : birthtimeNs);
    written = { text: formatIdentity(owner, inode, stamp), inode, stamp };
    return written.text;
  });
  return written;
}

/**
 * Returns a file's stamp: a hash of its inode and creation time. The inode alone is not unique, because ext4 reuses it
 * after a deletion. Hashing keeps one flipped bit from turning one file's stamp into another's.
 */
function stampOf(ino: bigint, birthtimeNs: bigint): Omit<IdentityFile, 'text'> {
  return { inode: String(ino), stamp: hashOf([String(ino), String(birthtimeNs)]) };
}

function checkFolderOwner(folder: string, text: string, owner: Identity): void {
  const found = parseIdentity(text);
  if (isSameOwner(found, owner) || mentionsOwner(owner, text)) return;
  throw found === undefined ? damagedIdentityError(folder) : wrongFolderError(folder, found, owner);
}

function isOriginal({ text, inode, stamp }: IdentityFile, owner: Identity): boolean {
  if (text === formatIdentity(owner, inode, stamp)) return true;
  // Also accept identity files from earlier releases, which lack the `stamp` field and possibly the `fingerprint`
  // field.
  if (text === formatIdentity(owner, inode)) return true;
  const found = parseIdentity(text);
  if (found === undefined || found.fingerprint !== undefined || found.stamp !== undefined) return false;
  return isSameOwner(found, owner) && (found.inode ?? inode) === inode;
}

function isSameOwner(found: Identity | undefined, { cluster, node }: Identity): boolean {
  return found?.cluster === cluster && found.node === node;
}

function formatIdentity({ cluster, node }: Identity, inode: string, stamp?: string): string {
  const identity: Identity = { cluster, node, inode, fingerprint: hashOf([cluster, node]), stamp };
  return `${JSON.stringify(identity, null, 2)}\n`;
}

/** Returns whether a damaged identity file still contains this node's names or their fingerprint. */
function mentionsOwner({ cluster, node }: Identity, text: string): boolean {
  const names = JSON.stringify({ cluster, node }, null, 2).slice(0, -'\n}'.length);
  return text.startsWith(names) || text.includes(hashOf([cluster, node]));
}

function hashOf(parts: readonly string[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 16);
}

function parseIdentity(text: string): Identity | undefined {
  let found: unknown;
  try {
    found = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof found !== 'object' || found === null) return undefined;
  const { cluster, node, inode, fingerprint, stamp } = found as { [key: string]: unknown };
  if (typeof cluster !== 'string' || typeof node !== 'string') return undefined;
  const ifText = (field: unknown): string | undefined => (typeof field === 'string' ? field : undefined);
  return { cluster, node, inode: ifText(inode), fingerprint: ifText(fingerprint), stamp: ifText(stamp) };
}

function wrongFolderError(folder: string, found: Identity, wanted: Identity): FulcrumError {
  return invalidArgument(
    `The data folder ${folder} belongs to node ${found.node} of cluster ${found.cluster}, not to node ${wanted.node} ` +
      `of cluster ${wanted.cluster}. Nothing was changed. Give this node its own folder.`,
  );
}

function damagedIdentityError(folder: string): FulcrumError {
  return invalidArgument(
    `The data folder ${folder} is damaged: its ${IDENTITY_FILE} does not identify a node. ` +
      `Nothing was changed. If the folder belongs to this node, delete ${IDENTITY_FILE} and start the node again.`,
  );
}
