/** Adapts the pages of docs/sdk for the `fulcrum-client` package. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './root.mjs';

export const NAME = 'fulcrum-client';
const FOLDER = join(root, 'docs', 'sdk');
const MAIN_PAGE = 'client.md';
const PAGE_LINK = /\[([^\]]+)\]\((?!https?:|#)([^)#]*)[^)]*\)/g;
const INTRODUCTION = `# ${NAME}

The SDK of Fulcrum, a distributed key-value store with tunable consistency. It has no dependencies or native code, and works with \`import\`, \`require\`, Jest and esbuild. The server, the \`fulcrum\` command, the chaos harness and the rest of the manual are in \`fulcrum-kv\`.`;

/**
 * Returns each page's text by its file name in the package. The main page becomes the README, and links to files
 * outside the package become plain text.
 * @returns {Map<string, string>}
 */
export function clientPages() {
  const names = readdirSync(FOLDER).filter((name) => name.endsWith('.md'));
  return new Map(
    names.map((name) => {
      const text = readFileSync(join(FOLDER, name), 'utf8').replaceAll(PAGE_LINK, (link, label, page) => {
        if (page === MAIN_PAGE) return link.replace(`](${MAIN_PAGE}`, '](README.md');
        return names.includes(page) ? link : label;
      });
      if (name === MAIN_PAGE) return ['README.md', renamed(text).replace(/^# .*$/m, () => INTRODUCTION)];
      // The installation page describes both packages by name.
      return [name, name === 'installation.md' ? text : renamed(text)];
    }),
  );
}

/**
 * Replaces `fulcrum-kv` with this package's name, except in entry points that only `fulcrum-kv` has.
 * @param {string} text
 */
export function renamed(text) {
  return text.replaceAll(/fulcrum-kv(?!\/(?:cluster|chaos))/g, NAME);
}
