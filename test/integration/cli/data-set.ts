import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';

const WORDS = '/usr/share/dict/words';
/**
 * The test data uses every Nth word of the word list, which still fills several write batches, scan pages and output
 * chunks.
 */
const EACH = 32;
const GENERATED = 3_200;

/** Returns a sample of Debian's wamerican word list, or generated words if it is not installed. */
export async function words(): Promise<readonly string[]> {
  if (existsSync(WORDS)) {
    const all = (await readFile(WORDS, 'utf8')).split('\n').filter((word) => word !== '');
    return all.filter((_, index) => index % EACH === 0);
  }
  return Array.from(
    { length: GENERATED },
    (_, i) => `${'aeiouéß'[i % 7]}${((i * 7_919) % GENERATED).toString(36)}-${i}`,
  );
}
