/**
 * A node's data folder says whose it is, so that a node never serves from another's records: its promises
 * would be counted twice (PROTOCOL.md rules 2 and 18). It says so twice, by names and by their fingerprint: either one
 * is enough for a node to know its folder, and only both are enough to trust it.
 */
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { mkdir, open, readFile, rename, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { FulcrumError, invalidArgument } from '../../core/errors.js';
import type { Random } from '../../ports/random.js';
import { makePrivate, PRIVATE_FILE, PRIVATE_FOLDER, readIfThere, syncFolder } from './private-files.js';
import { DAMAGED_FOLDER_ADVICE, openFailure } from './store-failures.js';

interface DataFolderOptions {
  /** Created if it is missing; closed to other users with all that is in it. */
  readonly folder: string;
  readonly cluster: string;
  readonly node: string;
  readonly random: Random;
}

interface Identity {
  readonly cluster: string;
  readonly node: string;
  /** The inode of this very file, which no copy has; undefined: written before this was kept. */
  readonly inode?: string | undefined;
  /** Of the two names; undefined: written before this was kept. */
  readonly fingerprint?: string | undefined;
}

const IDENTITY_FILE = 'identity.json';
const DAMAGE_FILE = 'damaged.txt';

export interface DataFolder {
  /** False: this may be a copy of the folder that the node has voted from, as far as a file system can tell. */
  readonly isOriginal: boolean;
  /** Makes this folder the one that the node votes from. */
  claim(): Promise<void>;
}

/** Throws {@link FulcrumError} for the folder of another node or cluster, and where it cannot be written. */
export async function openDataFolder(options: DataFolderOptions): Promise<DataFolder> {
  const folder = resolve(options.folder);
  try {
    await mkdir(folder, { recursive: true, mode: PRIVATE_FOLDER });
    await makePrivate(folder);
    const file = join(folder, IDENTITY_FILE);
    const text = (await readIfThere(file))?.toString() ?? (await writeIdentity(folder, options));
    const found = parseIdentity(text);
    const isNamed = found?.cluster === options.cluster && found.node === options.node;
    if (!isNamed && !hasTraceOf(options, text)) {
      throw found === undefined ? unreadable(folder) : wrongFolder(folder, found, options);
    }
    const inode = String((await stat(file, { bigint: true })).ino);
    const isAsWritten = text === formatIdentity(options, inode);
    const isOfEarlierVersion = isNamed && found.fingerprint === undefined && (found.inode ?? inode) === inode;
    const claim = async (): Promise<void> => {
      if (!isAsWritten) await writeIdentity(folder, options);
    };
    return { isOriginal: isAsWritten || isOfEarlierVersion, claim };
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
  return readFile(join(folder, DAMAGE_FILE), 'utf8').catch(() => undefined);
}

/** Puts what cannot be read aside, in a folder of its own beside it, whose name is given back. */
export async function setAside(folder: string): Promise<string> {
  const aside = join(folder, `damaged-${new Date().toISOString().replaceAll(/[:.]/g, '-')}`);
  await mkdir(aside, { mode: PRIVATE_FOLDER });
  for (const part of ['store', 'log', DAMAGE_FILE]) {
    await rename(join(folder, part), join(aside, part)).catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    });
  }
  await syncFolder(folder);
  return aside;
}

/** Gives the text that was written. */
async function writeIdentity(folder: string, options: DataFolderOptions): Promise<string> {
  const draft = join(folder, `${IDENTITY_FILE}.${options.random.hex64()}`);
  const file = await open(draft, 'wx', PRIVATE_FILE);
  let text: string;
  try {
    text = formatIdentity(options, String((await file.stat({ bigint: true })).ino));
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(draft, join(folder, IDENTITY_FILE));
  await syncFolder(folder);
  await syncFolder(dirname(folder));
  return text;
}

function formatIdentity({ cluster, node }: Identity, inode: string): string {
  const identity: Identity = { cluster, node, inode, fingerprint: fingerprintOf({ cluster, node }) };
  return `${JSON.stringify(identity, null, 2)}\n`;
}

/** Whether what is left of a damaged file is this node's: the names at its beginning, or their fingerprint. */
function hasTraceOf({ cluster, node }: Identity, text: string): boolean {
  const names = JSON.stringify({ cluster, node }, null, 2).slice(0, -'\n}'.length);
  return text.startsWith(names) || text.includes(fingerprintOf({ cluster, node }));
}

function fingerprintOf({ cluster, node }: Identity): string {
  return createHash('sha256')
    .update(JSON.stringify([cluster, node]))
    .digest('hex')
    .slice(0, 16);
}

function parseIdentity(text: string): Identity | undefined {
  let found: unknown;
  try {
    found = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof found !== 'object' || found === null) return undefined;
  const { cluster, node, inode, fingerprint } = found as { [key: string]: unknown };
  if (typeof cluster !== 'string' || typeof node !== 'string') return undefined;
  const ifText = (field: unknown): string | undefined => (typeof field === 'string' ? field : undefined);
  return { cluster, node, inode: ifText(inode), fingerprint: ifText(fingerprint) };
}

function wrongFolder(folder: string, found: Identity, wanted: DataFolderOptions): FulcrumError {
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
