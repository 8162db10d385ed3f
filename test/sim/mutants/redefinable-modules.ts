/**
 * A module loader hook (`node:module`) that lets a test replace a top-level function or class in src/. Imports are live
 * bindings, so every importer sees the replacement, and all other code stays loaded and compiled.
 */
import type { LoadHookSync } from 'node:module';

export interface RedefinableModule {
  /** Evaluates `source` in the module's scope, binds it to `name`, and returns a function that undoes that. */
  $redefine(name: string, source: string): () => void;
}

const SOURCES = new URL('../../../src/', import.meta.url).href;

/** The `$` keeps these names from hiding the module's own. */
const REDEFINE = `
export function $redefine($name, $source) {
  const $original = eval($name);
  eval($name + ' = ' + $source);
  return () => eval($name + ' = $original');
}`;

export const load: LoadHookSync = (url, context, next) => {
  const loaded = next(url, context);
  if (!url.startsWith(SOURCES) || loaded.source === undefined) return loaded;
  const { source } = loaded;
  return { ...loaded, source: (typeof source === 'string' ? source : new TextDecoder().decode(source)) + REDEFINE };
};
