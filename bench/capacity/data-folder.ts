/** Records how far a cluster folder is filled, and copies the folder so that a step cannot change it. */
import { copyFileSync, existsSync, linkSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Figure } from '../load/capacity-step.js';

const FILL_FILE = 'filled.json';

interface Fill {
  /** Every key with a lower index is stored. */
  readonly keys: number;
  /** The figures that were measured while the folder was filled. */
  readonly figures: readonly Figure[];
}

export function readFill(folder: string): Fill {
  const file = join(folder, FILL_FILE);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Fill) : { keys: 0, figures: [] };
}

export function writeFill(folder: string, fill: Fill): void {
  writeFileSync(join(folder, FILL_FILE), JSON.stringify(fill));
}

/**
 * Copies a stopped cluster and returns `to`. A node never changes the tables and value files that it finds, so those
 * are hard links.
 */
export function copyCluster(from: string, to: string): string {
  mkdirSync(to, { recursive: true, mode: 0o700 });
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) copyCluster(source, target);
    else if (/\.(ldb|val)$/.test(entry.name)) linkSync(source, target);
    else if (entry.isFile()) copyFileSync(source, target);
  }
  return to;
}
