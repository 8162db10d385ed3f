/** Checks the folders that were named for a salvage, before anything is written. */
import { readdir, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve, sep } from 'node:path';
import { runningNode } from '../../../cluster/processes/run-file.js';
import { LOCK_FILE } from '../../adapters/backup/folder-lock.js';
import { DAMAGED_FOLDER_PREFIX, ownerOf } from '../../adapters/disk/data-folder.js';
import { isDiskError, isUnreadable } from '../../adapters/disk/disk-errors.js';
import { invalidArgument, messageOf, permanentRefusal, type FulcrumError } from '../../core/errors.js';
import type { SourceFolder } from './salvage-folders.js';

export interface CheckedSources {
  readonly sources: readonly SourceFolder[];
  readonly cluster: string;
  /** Folders with set-aside data, which are inside the sources but were not named. */
  readonly unnamed: readonly string[];
}

export async function checkSources(folders: readonly string[], to: string): Promise<CheckedSources> {
  const sources = new Map<string, SourceFolder>();
  const clusters = new Map<string, string>();
  const asides: string[] = [];
  for (const folder of folders) {
    const names = await namesInSource(folder);
    const real = await realpath(folder);
    if (runningNode(folder) !== undefined) throw folderInUseError(folder);
    const home = basename(real).startsWith(DAMAGED_FOLDER_PREFIX) ? dirname(real) : real;
    const owner = await ownerOf(home).catch((error: unknown) => {
      if (!isUnreadable(error)) throw error;
    });
    if (owner !== undefined) clusters.set(owner.cluster, folder);
    // A data folder has its node's name by default.
    sources.set(real, { folder, node: owner?.node ?? basename(home) });
    for (const name of names) if (name.startsWith(DAMAGED_FOLDER_PREFIX)) asides.push(join(real, name));
  }
  if (clusters.size > 1) {
    const which = [...clusters].map(([cluster, folder]) => `${folder} belongs to ${cluster}`).join(', ');
    throw invalidArgument(`The folders are from different clusters: ${which}. Nothing was changed.`);
  }
  await checkTarget(to, [...sources.keys()]);
  const [cluster = 'unknown'] = clusters.keys();
  return { sources: [...sources.values()], cluster, unnamed: asides.filter((aside) => !sources.has(aside)) };
}

export function folderInUseError(folder: string): FulcrumError {
  const message = `${folder} is in use, probably by a node that is still running. Nothing was changed. Stop the node first.`;
  return permanentRefusal('UNAVAILABLE', message);
}

async function namesInSource(folder: string): Promise<string[]> {
  const names = await readdir(folder).catch((cause: unknown) => {
    throw invalidArgument(`The folder ${folder} cannot be read: ${messageOf(cause)}. Nothing was changed.`, cause);
  });
  if (names.includes('store') || names.includes('log')) return names;
  throw invalidArgument(
    `${folder} is not a node's data folder: it has neither store/ nor log/. Nothing was changed. Name each node's folder, such as .fulcrum/n1.`,
  );
}

async function checkTarget(to: string, sources: readonly string[]): Promise<void> {
  const real = (await realPathOf(resolve(to))) + sep;
  if (sources.some((source) => real.startsWith(source + sep)))
    throw invalidArgument(
      `${to} is inside a folder to salvage. Nothing was changed. Choose a folder on a working disk.`,
    );
  await requireEmptyTarget(to);
}

export async function requireEmptyTarget(to: string): Promise<void> {
  const names = await readdir(to).catch((cause: unknown) => {
    if (isDiskError(cause, 'missing')) return [];
    throw invalidArgument(`${to} cannot hold the backup: ${messageOf(cause)}. Nothing was changed.`, cause);
  });
  if (names.some((name) => name !== 'lost+found' && !name.startsWith(LOCK_FILE)))
    throw invalidArgument(`${to} is not empty. Nothing was changed. Choose a new folder for --to.`);
}

/** Resolves the symbolic links of a path whose end may not exist yet. */
function realPathOf(path: string): Promise<string> {
  return realpath(path).catch(async () => join(await realPathOf(dirname(path)), basename(path)));
}
