/**
 * A node's data folder says whose it is, so that a node never serves from another's records: its promises
 * would be counted twice (PROTOCOL.md rules 2 and 18). It says so twice, by names and by their fingerprint: either one
 * is enough for a node to know its folder, and only both are enough to trust it. A stamp tells it from its copies (rule 2e).
 */
import { createHash } from 'node:crypto';
import { existsSync, writeFileSync, type BigIntStats } from 'node:fs';
import { mkdir, rename, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { FulcrumError, invalidArgument } from '../../core/errors.js';
import {
  makePrivate,
  PRIVATE_FILE,
  PRIVATE_FOLDER,
  readIfThere,
  syncFolder,
  writeFileAtomic,
} from './private-files.js';
import { DAMAGED_FOLDER_ADVICE, openFailure } from './store-failures.js';

interface DataFolderOptions {
  /** Created if it is missing; closed to other users with all that is in it. */
  readonly folder: string;
  readonly cluster: string;
  readonly node: string;
}

interface Identity {
  readonly cluster: string;
  readonly node: string;
  /** Of this very file, by which earlier versions tell a copy; undefined: written before this was kept. */
  readonly inode?: string | undefined;
  /** Of the two names; undefined: written before this was kept. */
  readonly fingerprint?: string | undefined;
  /** See {@link stampOf}; undefined: written before this was kept. */
  readonly stamp?: string | undefined;
}

/** What the file says, and which file it is. */
interface IdentityFile {
  readonly text: string;
  readonly inode: string;
  readonly stamp: string;
}

const IDENTITY_FILE = 'identity.json';
const DAMAGE_FILE = 'damaged.txt';
const DATA_PARTS = ['store', 'log'];

export interface DataFolder {
  /** False: this may be a copy of the folder that the node has voted from, as far as a file system can tell. */
  readonly isOriginal: boolean;
  /**
   * Makes this folder the one that the node votes from, with a new stamp: a copy from before is known as such even if it
   * is written into the files that are here. One call at a time. Throws where somebody else has changed the identity.
   */
  stamp(): Promise<void>;
}

/** Throws {@link FulcrumError} for the folder of another node or cluster, and where it cannot be written. */
export async function openDataFolder(options: DataFolderOptions): Promise<DataFolder> {
  const folder = resolve(options.folder);
  try {
    await mkdir(folder, { recursive: true, mode: PRIVATE_FOLDER });
    await makePrivate(folder);
    const file = join(folder, IDENTITY_FILE);
    // Data without an identity has come from somewhere else.
    const isNew = ![IDENTITY_FILE, ...DATA_PARTS].some((part) => existsSync(join(folder, part)));
    if (isNew) {
      await writeIdentity(file, options);
      await syncFolder(folder);
      await syncFolder(dirname(folder));
    }
    let known = await readIdentity(file);
    if (known !== undefined) refuseForeign(folder, known.text, options);
    const stamp = async (): Promise<void> => {
      // A copy that was put here under a running node must not get its stamp.
      if (!isDeepStrictEqual(await readIdentity(file), known)) throw new Error(`${file} was changed by somebody else`);
      known = await writeIdentity(file, options);
      await syncFolder(folder);
    };
    return { isOriginal: known !== undefined && isOriginal(known, options), stamp };
  } catch (error) {
    throw error instanceof FulcrumError ? error : openFailure(folder, error);
  }
}

/** Remembers that this folder holds something that cannot be read, for the next process. At once: this one ends. */
export function markDamaged(folder: string, what: string): void {
  writeFileSync(join(folder, DAMAGE_FILE), `${what}\n`, { mode: PRIVATE_FILE, flush: true });
}

/** What an earlier process could not read; undefined: nothing. */
export async function foundDamaged(folder: string): Promise<string | undefined> {
  const file = join(folder, DAMAGE_FILE);
  const marker = await readIfThere(file).catch((cause: unknown) => {
    const message = `${file} marks this node's data as damaged, but cannot be read: ${(cause as Error).message}. Nothing was changed. Make the file readable and start the node again.`;
    throw invalidArgument(message, cause);
  });
  return marker?.toString();
}

/** Puts what cannot be read aside, in a folder of its own beside it, whose name is given back. */
export async function setAside(folder: string): Promise<string> {
  const aside = join(folder, `damaged-${new Date().toISOString().replaceAll(/[:.]/g, '-')}`);
  await mkdir(aside, { mode: PRIVATE_FOLDER });
  for (const part of [...DATA_PARTS, DAMAGE_FILE]) {
    await rename(join(folder, part), join(aside, part)).catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    });
  }
  await syncFolder(folder);
  return aside;
}

async function readIdentity(file: string): Promise<IdentityFile | undefined> {
  const text = (await readIfThere(file))?.toString();
  return text === undefined ? undefined : { text, ...stampOf(await stat(file, { bigint: true })) };
}

async function writeIdentity(file: string, owner: Identity): Promise<IdentityFile | undefined> {
  let written: IdentityFile | undefined;
  await writeFileAtomic(file, (created) => {
    const { inode, stamp } = stampOf(created);
    written = { text: formatIdentity(owner, inode, stamp), inode, stamp };
    return written.text;
  });
  return written;
}

/**
 * The inode alone does not tell a file from its copy: ext4 gives that of a deleted file to the next new one. The stamp is
 * a hash, since the numbers of two files may be one flipped bit apart.
 */
function stampOf({ ino, birthtimeNs }: BigIntStats): Omit<IdentityFile, 'text'> {
  return { inode: String(ino), stamp: hashOf([String(ino), String(birthtimeNs)]) };
}

function refuseForeign(folder: string, text: string, owner: Identity): void {
  const found = parseIdentity(text);
  if (isNamed(found, owner) || hasTraceOf(owner, text)) return;
  throw found === undefined ? unreadable(folder) : wrongFolder(folder, found, owner);
}

function isOriginal({ text, inode, stamp }: IdentityFile, owner: Identity): boolean {
  if (text === formatIdentity(owner, inode, stamp)) return true;
  // Earlier versions wrote no stamp, and the first ones no fingerprint either.
  if (text === formatIdentity(owner, inode)) return true;
  const found = parseIdentity(text);
  if (found === undefined || found.fingerprint !== undefined || found.stamp !== undefined) return false;
  return isNamed(found, owner) && (found.inode ?? inode) === inode;
}

function isNamed(found: Identity | undefined, { cluster, node }: Identity): boolean {
  return found?.cluster === cluster && found.node === node;
}

function formatIdentity({ cluster, node }: Identity, inode: string, stamp?: string): string {
  const identity: Identity = { cluster, node, inode, fingerprint: hashOf([cluster, node]), stamp };
  return `${JSON.stringify(identity, null, 2)}\n`;
}

/** Whether what is left of a damaged file is this node's: the names at its beginning, or their fingerprint. */
function hasTraceOf({ cluster, node }: Identity, text: string): boolean {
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

function wrongFolder(folder: string, found: Identity, wanted: Identity): FulcrumError {
  return invalidArgument(
    `The data folder ${folder} belongs to node ${found.node} of cluster ${found.cluster}, not to node ${wanted.node} ` +
      `of cluster ${wanted.cluster}. Nothing was changed. Give this node its own folder.`,
  );
}

function unreadable(folder: string): FulcrumError {
  return invalidArgument(
    `The data folder ${folder} is damaged: its ${IDENTITY_FILE} does not say whose folder this is. ` +
      `Nothing was changed. ${DAMAGED_FOLDER_ADVICE}.`,
  );
}
