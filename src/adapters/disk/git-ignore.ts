/** Keeps secrets and node data out of the Git repository in which a cluster's folder may lie, now or later. */
import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PRIVATE_FILE, readIfExists } from './private-files.js';

/** Appends the patterns that the folder's .gitignore lacks. A pattern that the user has negated with `!` stays so. */
export async function ignoreInGit(folder: string, ...patterns: readonly string[]): Promise<void> {
  const file = join(folder, '.gitignore');
  const text = (await readIfExists(file))?.toString() ?? '';
  const present = new Set(text.split(/\r?\n/).map((line) => line.replace(/^!/, '')));
  const missing = patterns.filter((pattern) => !present.has(pattern));
  if (missing.length === 0) return;
  const lineEnd = text.includes('\r\n') ? '\r\n' : '\n';
  const lines = text === '' || text.endsWith('\n') ? missing : ['', ...missing];
  await appendFile(file, lines.join(lineEnd) + lineEnd, { mode: PRIVATE_FILE });
}
