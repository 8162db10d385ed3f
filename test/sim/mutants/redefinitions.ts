/** Turns a mutant's patches into new definitions of the functions and classes that they change. */
import { readdirSync, readFileSync } from 'node:fs';
import { patchesOf, plant, type Mutant } from './mutant.js';

export interface Redefinition {
  readonly moduleUrl: string;
  readonly name: string;
  readonly source: string;
}

const SOURCES = new URL('../../../src/', import.meta.url);

const SUBCLASSES = ['core', 'node', 'client'].flatMap((layer) =>
  readdirSync(new URL(layer, SOURCES), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.js'))
    .map((path) => new URL(`${layer}/${path}`, SOURCES))
    .flatMap((url) =>
      statementsOf(readFileSync(url, 'utf8'))
        .filter(baseClassOf)
        .map((code) => parse(url, code)),
    ),
);

/**
 * Returns the definitions in the order in which to evaluate them. Throws if a patch does not match, or changes anything
 * but a function or class.
 */
export function redefinitionsOf(mutant: Mutant): Redefinition[] {
  const patches = patchesOf(mutant);
  const patched = [...new Set(patches.map(({ file }) => file))].flatMap((file) => {
    const url = new URL(`${file}.js`, SOURCES);
    const original = readFileSync(url, 'utf8');
    const planted = patches
      .filter((patch) => patch.file === file)
      .reduce((code, patch) => plant(patch, code), original);
    const unchanged = new Set(statementsOf(original));
    return statementsOf(planted)
      .filter((code) => !unchanged.has(code))
      .map((code) => parse(url, code));
  });
  const latest = (one: Redefinition): Redefinition =>
    patched.find(({ moduleUrl, name }) => moduleUrl === one.moduleUrl && name === one.name) ?? one;
  // A subclass keeps its original base class until it is evaluated again.
  const withSubclasses = (base: Redefinition): Redefinition[] => [
    base,
    ...SUBCLASSES.filter(({ source }) => baseClassOf(source) === base.name)
      .map(latest)
      .flatMap(withSubclasses),
  ];
  return patched.flatMap(withSubclasses);
}

/** The compiler indents every line of a top-level statement but the first and the closing one. */
function statementsOf(code: string): string[] {
  return code.split(/^(?=[^\s})\]])/m);
}

function baseClassOf(statement: string): string | undefined {
  return /^(?:export )?class \w+ extends (\w+)/.exec(statement)?.[1];
}

function parse({ href }: URL, statement: string): Redefinition {
  const [, source, name] = /^(?:export )?((?:class|(?:async )?function\*?) (\w+).*)/s.exec(statement) ?? [];
  if (source === undefined || name === undefined)
    throw new Error(`a patch of ${href} must be inside a function or class declaration: ${statement}`);
  return { moduleUrl: href, name, source };
}
