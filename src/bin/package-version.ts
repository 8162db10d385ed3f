import { createRequire } from 'node:module';

/** The version of this package. */
export function packageVersion(): string {
  const found = createRequire(import.meta.url)('fulcrum-kv/package.json') as { version: string };
  return found.version;
}
