/**
 * The input of the architecture checks. Sources are an in-memory map, so the checks can be tested on small examples.
 */
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

/** File contents by path. Paths are relative to the repository root and use forward slashes. */
export type Sources = ReadonlyMap<string, string>;

export const sourcesOf = (texts: Readonly<Record<string, string>>): Sources => new Map(Object.entries(texts));

/** Reads every TypeScript file in the given folders. Missing folders are ignored. */
export function readSources(root: string, folders: readonly string[]): Sources {
  const present = folders.filter((folder) => existsSync(join(root, folder)));
  const paths = present.flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts'))
      .map((name) => `${folder}/${name.replaceAll('\\', '/')}`),
  );
  return new Map(paths.sort().map((path) => [path, readFileSync(join(root, path), 'utf8')]));
}
