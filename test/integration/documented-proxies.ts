/** Reads proxy configurations from the manual, so that tests run them as written. */
import { readFile } from 'node:fs/promises';

/** Keys that a proxy could decode, normalize or find too long. */
export const AWKWARD_KEYS = [
  'plain/ä ?#%+&;',
  'page/https://example.com/a',
  'files/./x',
  'uploads/../config',
  '../../config',
  'dir/',
  '/root',
  'back\\slash',
  '%2F%41',
  'line\r\nbreak',
  'k'.repeat(1_024),
  '文'.repeat(341),
  '%'.repeat(1_024),
];

/** Returns the one block in `language` of a page, or the one that contains `marker`. */
export async function documentedBlock(page: string, language: 'nginx' | 'haproxy', marker = ''): Promise<string> {
  const text = await readFile(new URL(`../../../docs/${page}`, import.meta.url), 'utf8');
  const blocks = [...text.matchAll(new RegExp(`\`\`\`${language}\n([^\`]+)`, 'g'))].map(([, block]) => block!);
  const found = blocks.filter((block) => block.includes(marker));
  if (found.length !== 1) throw new Error(`docs/${page} has ${found.length} ${language} blocks with "${marker}"`);
  return found[0]!;
}

/** Replaces the example addresses of a block. Throws if one is not there. */
export function withAddresses(block: string, addresses: Readonly<Record<string, string>>): string {
  const missing = Object.keys(addresses).find((example) => !block.includes(example));
  if (missing !== undefined) throw new Error(`the documented block lacks ${missing}`);
  const examples = new RegExp(Object.keys(addresses).join('|').replace(/[.*]/g, '\\$&'), 'g');
  return block.replace(examples, (example) => addresses[example]!);
}
