/** Finds the compiled modules that a patch affects. */
import { readFileSync } from 'node:fs';

const RELATIVE_IMPORT = /^(?:import|export)\b(?:[^;]*?\bfrom)? '(\.[^']+)';/gm;

/** Maps the URL of each module that `entry` loads to the URLs of the modules that import it. */
export function importersFrom(entry: URL): ReadonlyMap<string, readonly string[]> {
  const importers = new Map<string, string[]>([[entry.href, []]]);
  for (const url of importers.keys()) {
    for (const [, specifier] of readFileSync(new URL(url), 'utf8').matchAll(RELATIVE_IMPORT)) {
      const { href } = new URL(specifier!, url);
      importers.set(href, [...(importers.get(href) ?? []), url]);
    }
  }
  return importers;
}

/** Returns `urls` and every module that imports one of them, directly or not. */
export function withImporters(urls: readonly string[], importers: ReturnType<typeof importersFrom>): Set<string> {
  const found = new Set(urls);
  for (const url of found) for (const importer of importers.get(url) ?? []) found.add(importer);
  return found;
}
