/** Finds the links that a reader of an installed package cannot follow. */
import { globSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';

const CODE_BLOCK = /^ *```.*?^ *```$/gms;
const RELATIVE_LINK = /\]\((?!https?:)([^)#]*)#?([^)]*)\)/g;

/** The files of a package by their paths. Only Markdown files need their text. */
export type PackageFiles = ReadonlyMap<string, string>;

/** Reads the files of a folder that match the glob patterns. */
export function filesOf(folder: string, patterns: string[] = ['**', '.github/**']): PackageFiles {
  const paths = globSync(patterns, { cwd: folder }).filter((path) => statSync(join(folder, path)).isFile());
  return new Map(paths.map((path) => [path, path.endsWith('.md') ? readFileSync(join(folder, path), 'utf8') : '']));
}

/** Returns each relative link whose file, folder or heading is not in the package. */
export function deadLinks(files: PackageFiles): string[] {
  const proseOf = (path: string): string => files.get(path)?.replaceAll(CODE_BLOCK, '') ?? '';
  const paths = [...files.keys()];
  const exists = (target: string, anchor: string): boolean =>
    anchor === ''
      ? files.has(target) || paths.some((path) => path.startsWith(posix.join(target, '/')))
      : anchorsOf(proseOf(target)).includes(anchor);
  return paths
    .filter((path) => path.endsWith('.md'))
    .flatMap((page) =>
      [...proseOf(page).matchAll(RELATIVE_LINK)]
        .filter(([, path, anchor = '']) => !exists(path ? posix.join(posix.dirname(page), path) : page, anchor))
        .map(([link]) => `${page}: ${link.slice(2, -1)}`),
    );
}

function anchorsOf(prose: string): string[] {
  return Array.from(prose.matchAll(/^#+ (.*)$/gm), ([, title = '']) =>
    title
      .toLowerCase()
      .replaceAll(/[^\w\- ]/g, '')
      .replaceAll(' ', '-'),
  );
}
