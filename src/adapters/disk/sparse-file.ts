/** Frees the disk space of the parts of a file that hold only zeros. Node.js cannot punch holes in a file. */
import { open, rename, rm } from 'node:fs/promises';
import { PRIVATE_FILE } from './private-files.js';

const PAGE_BYTES = 4_096;
const ZEROS = Buffer.alloc(PAGE_BYTES);

/** Atomically replaces a file with a sparse one. A crash can leave `temporary` behind. */
export async function replaceWithSparseFile(path: string, content: Buffer, temporary: string): Promise<void> {
  try {
    const file = await open(temporary, 'w', PRIVATE_FILE);
    try {
      for (let at = 0; at < content.length; at += PAGE_BYTES) {
        const page = content.subarray(at, at + PAGE_BYTES);
        if (page.equals(ZEROS)) continue;
        for (let written = 0; written < page.length;)
          written += (await file.write(page, written, page.length - written, at + written)).bytesWritten;
      }
      await file.truncate(content.length);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(temporary, path);
  } finally {
    await rm(temporary, { force: true });
  }
}
