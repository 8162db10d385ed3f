/**
 * A module loader hook (`node:module`) that lets a test replace a top-level function or class in src/. Imports are live
 * bindings, so every importer sees the replacement, and all other code stays loaded and compiled.
 */

export interface RedefinableModule {
  /** Evaluates `source` in the module's scope, binds it to `name`, and returns a function that undoes that. */
  $redefine(name: string, source: string): () => void;
}

interface Loaded {
  readonly source?: string | Uint8Array;
}

const SOURCES = new URL('../../../src/', import.meta.url).href;

/** The `$` keeps these names from hiding the module's own. */
const REDEFINE = `
export function $redefine($name, $source) {
  const $original = eval($name);
  eval($name + ' = ' + $source);
  return () => eval($name + ' = $original');
}`;

export async function load<Context>(
  url: string,
  context: Context,
  next: (url: string, context: Context) => Promise<Loaded>,
): Promise<Loaded> {
  const loaded = await next(url, context);
  if (!url.startsWith(SOURCES) || loaded.source === undefined) return loaded;
  return { ...loaded, source: Buffer.from(loaded.source).toString('utf8') + REDEFINE };
}
