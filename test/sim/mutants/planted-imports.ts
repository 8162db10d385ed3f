/**
 * Module loader hooks (`node:module`). Importing a URL that ends in `?planted=NAME` loads a separate copy of the module
 * with that bug applied. Only the patched modules and their importers are copied; all bugs share the other modules.
 */
import { ASSERTION_MUTANTS } from './assertion-mutants.js';
import { MUTANTS } from './mutants.js';
import { patchesOf, plant, withoutAssertions } from './mutant.js';
import { importersFrom, withImporters } from './importers.js';

interface Resolved {
  readonly url: string;
}

interface Loaded {
  readonly source?: string | Uint8Array;
}

const PLANTABLE = [...MUTANTS, ...MUTANTS.map(withoutAssertions), ...ASSERTION_MUTANTS];

const SOURCE_MAP_COMMENT = /^\/\/# sourceMappingURL=.*$/m;

const IMPORTERS = importersFrom(new URL('./detect-mutant.js', import.meta.url));

/** The URLs of the modules that each bug needs its own copy of. */
const COPIED = new Map(
  PLANTABLE.map((mutant) => {
    const patched = patchesOf(mutant).map(({ file }) => new URL(`../../../src/${file}.js`, import.meta.url).href);
    return [mutant.name, withImporters(patched, IMPORTERS)];
  }),
);

/** Returns the URL that loads `module` with the named bug, or without any if `name` is undefined. */
export function plantedUrl(module: URL, name: string | undefined): string {
  return `${module.href}?planted=${encodeURIComponent(name ?? '')}`;
}

export async function resolve<Context extends { readonly parentURL?: string }>(
  specifier: string,
  context: Context,
  next: (specifier: string, context: Context) => Promise<Resolved>,
): Promise<Resolved> {
  const resolved = await next(specifier, context);
  const [, planted] = (context.parentURL ?? '').split('?planted=');
  const isCopied = planted !== undefined && COPIED.get(decodeURIComponent(planted))?.has(resolved.url) === true;
  return isCopied ? { ...resolved, url: `${resolved.url}?planted=${planted}` } : resolved;
}

/** Loads a module and applies the mutant's patches. Throws if a patch does not match. */
export async function load<Context>(
  url: string,
  context: Context,
  next: (url: string, context: Context) => Promise<Loaded>,
): Promise<Loaded> {
  const loaded = await next(url, context);
  const [path = '', name] = url.split('?planted=');
  if (name === undefined || loaded.source === undefined) return loaded;
  const mutant = PLANTABLE.find((one) => one.name === decodeURIComponent(name));
  if (mutant === undefined && name !== '') throw new Error(`no planted bug is called ${name}`);
  const patches = mutant === undefined ? [] : patchesOf(mutant).filter(({ file }) => path.endsWith(`/src/${file}.js`));
  // Node would read and parse the source map again for every copy.
  const code = Buffer.from(loaded.source).toString('utf8').replace(SOURCE_MAP_COMMENT, '');
  return { ...loaded, source: patches.reduce((planted, patch) => plant(patch, planted), code) };
}
