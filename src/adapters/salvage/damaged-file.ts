/**
 * Reads files from a disk that may have unreadable sectors. Any other read error is thrown, because it is not damage.
 */
import { open, readdir, readFile } from 'node:fs/promises';
import { isDiskError, isUnreadable, withRereads } from '../disk/disk-errors.js';

const PAGE_BYTES = 4_096;

interface DamagedFile {
  /** Zeros stand in for unreadable pages. Empty for a missing file. */
  readonly bytes: Buffer;
  readonly hasBadPages: boolean;
}

export async function readDamagedFile(path: string): Promise<DamagedFile> {
  try {
    return { bytes: await withRereads(() => readFile(path)), hasBadPages: false };
  } catch (error) {
    if (isDiskError(error, 'missing')) return { bytes: Buffer.alloc(0), hasBadPages: false };
    if (!isUnreadable(error)) throw error;
    return { bytes: await readByPage(path).catch(fallbackOnBadSector(Buffer.alloc(0))), hasBadPages: true };
  }
}

async function readByPage(path: string): Promise<Buffer> {
  const file = await open(path);
  try {
    const bytes = Buffer.alloc((await file.stat()).size);
    for (let at = 0; at < bytes.length; at += PAGE_BYTES)
      await file.read(bytes, at, Math.min(PAGE_BYTES, bytes.length - at), at).catch(fallbackOnBadSector(undefined));
    return bytes;
  } finally {
    await file.close();
  }
}

function fallbackOnBadSector<T>(result: T): (error: unknown) => T {
  return (error) => {
    if (isUnreadable(error)) return result;
    throw error;
  };
}

/** Returns the matching names in the order of their numbers, or none if the folder is missing or unreadable. */
export async function numberedFiles(folder: string, pattern: RegExp): Promise<string[]> {
  const names = await withRereads(() => readdir(folder)).catch((error: unknown) => {
    if (isDiskError(error, 'missing') || isUnreadable(error)) return [];
    throw error;
  });
  return names.filter((name) => pattern.test(name)).sort((a, b) => fileNumberOf(a) - fileNumberOf(b));
}

export function fileNumberOf(name: string): number {
  return Number(/\d+/.exec(name)![0]);
}
