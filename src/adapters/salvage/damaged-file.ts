/**
 * Reads files from a disk that may have unreadable sectors. Any other read error is thrown, because it is not damage.
 */
import { open, readdir, readFile } from 'node:fs/promises';

const PAGE_BYTES = 4_096;

interface DamagedFile {
  /** Zeros stand in for unreadable pages. Empty for a missing file. */
  readonly bytes: Buffer;
  readonly hasBadPages: boolean;
}

export function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return codes.includes((error as NodeJS.ErrnoException).code ?? '');
}

/**
 * Returns whether the error indicates an unreadable sector: EIO, or EBADMSG from a file system that detected a checksum
 * mismatch.
 */
export function isBadSector(error: unknown): boolean {
  return hasCode(error, 'EIO', 'EBADMSG');
}

export async function readDamagedFile(path: string): Promise<DamagedFile> {
  try {
    return { bytes: await readFile(path), hasBadPages: false };
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return { bytes: Buffer.alloc(0), hasBadPages: false };
    if (!isBadSector(error)) throw error;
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
    if (isBadSector(error)) return result;
    throw error;
  };
}

/** Returns the matching names in the order of their numbers, or none if the folder is missing. */
export async function numberedFiles(folder: string, pattern: RegExp): Promise<string[]> {
  const names = await readdir(folder).catch((error: unknown) => {
    if (hasCode(error, 'ENOENT')) return [];
    throw error;
  });
  return names.filter((name) => pattern.test(name)).sort((a, b) => fileNumberOf(a) - fileNumberOf(b));
}

export function fileNumberOf(name: string): number {
  return Number(/\d+/.exec(name)![0]);
}
