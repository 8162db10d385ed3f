/** Adapts the SDK's pages and recipes for the `fulcrum-client` package. */
import { globSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { root } from './root.mjs';

export const NAME = 'fulcrum-client';
const SOURCES = ['docs/sdk/*.md', 'docs/policies.md', 'examples/crm/*.ts'];
const MAIN_PAGE = 'docs/sdk/client.md';
const PAGE_LINK = /\[([^\]]+)\]\((?!https?:|#)([^)#]*)([^)]*)\)/g;
const INTRODUCTION = `# ${NAME}

The SDK of Fulcrum, a distributed key-value store with tunable consistency. It has no dependencies or native code, and works with \`import\`, \`require\`, Jest and esbuild. The server, the \`fulcrum\` command, the chaos harness and the rest of the manual are in \`fulcrum-kv\`.`;

/**
 * Returns each file's text by its path in the package. The main page becomes the README, and links to files outside
 * the package become plain text.
 * @returns {Map<string, string>}
 */
export function clientPages() {
  const sources = SOURCES.flatMap((pattern) => globSync(pattern, { cwd: root }).sort());
  const names = new Map(sources.map((path) => path.replaceAll('\\', '/')).map((path) => [path, packagedName(path)]));
  return new Map(
    Array.from(names, ([source, name]) => {
      const original = readFileSync(join(root, source), 'utf8');
      const text = name.endsWith('.md') ? relinked(original, posix.dirname(source), names) : original;
      if (source === MAIN_PAGE) return [name, renamed(text).replace(/^# .*$/m, () => INTRODUCTION)];
      // The installation page describes both packages by name.
      return [name, name === 'installation.md' ? text : renamed(text)];
    }),
  );
}

/**
 * All pages are in the root of the package. Other files keep their paths.
 * @param {string} source
 */
function packagedName(source) {
  if (source === MAIN_PAGE) return 'README.md';
  return source.endsWith('.md') ? posix.basename(source) : source;
}

/**
 * @param {string} text
 * @param {string} folder the page's folder in the repository
 * @param {ReadonlyMap<string, string>} names the path in the package of each file in the repository
 */
function relinked(text, folder, names) {
  return text.replaceAll(PAGE_LINK, (_, label, path, anchor) => {
    const name = names.get(posix.join(folder, path));
    return name === undefined ? label : `[${label}](${name}${anchor})`;
  });
}

/**
 * Replaces `fulcrum-kv` with this package's name, except in entry points that only `fulcrum-kv` has.
 * @param {string} text
 */
export function renamed(text) {
  return text.replaceAll(/fulcrum-kv(?!\/(?:cluster|chaos))/g, NAME);
}
