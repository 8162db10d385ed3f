/** The files in proto/. The portable build (scripts/portable.mjs) replaces this module with their embedded text. */
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

/**
 * Path of the proto/ folder. It is resolved from the package root, because bundling changes this module's own location.
 */
export const PROTO_FOLDER = join(dirname(createRequire(import.meta.url).resolve('fulcrum-kv/package.json')), 'proto');

/** The files that define services. */
export const PROTO_FILES = ['kv.proto', 'peer.proto', 'admin.proto', 'chaos.proto'];

/** Returns the text of every proto file, including those that are only imported. */
export function protoSources(): string[] {
  const names = readdirSync(PROTO_FOLDER).filter((name) => /^\w.*\.proto$/.test(name));
  return names.map((name) => readFileSync(join(PROTO_FOLDER, name), 'utf8'));
}
