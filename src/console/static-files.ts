/** The files of the console page. */
import { readdir, readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export interface StaticFile {
  readonly type: string;
  readonly body: Buffer;
}

/** Directory of the uncompiled assets (HTML, CSS, icon). This module runs from dist/src/console. */
const SOURCES = fileURLToPath(new URL('../../../src/console/page/', import.meta.url));
/** Directory of the compiled browser modules. */
const BUILT = fileURLToPath(new URL('./page/', import.meta.url));

const HTML = 'text/html; charset=utf-8';
const CSS = 'text/css; charset=utf-8';
const SCRIPT = 'text/javascript; charset=utf-8';
const SVG = 'image/svg+xml';

/** Loads the page's files once, from a fixed list, so that a request can never reach another file. */
export async function readStaticFiles(): Promise<ReadonlyMap<string, StaticFile>> {
  const uplot = dirname(createRequire(import.meta.url).resolve('uplot'));
  const modules = (await readdir(BUILT)).filter((name) => name.endsWith('.js'));
  const files: [path: string, type: string, file: string][] = [
    ['/', HTML, join(SOURCES, 'index.html')],
    ...['style.css', 'zones.css', 'tables.css'].map((name): [string, string, string] => [
      `/${name}`,
      CSS,
      join(SOURCES, name),
    ]),
    ['/icon.svg', SVG, join(SOURCES, 'icon.svg')],
    ['/uplot.js', SCRIPT, join(uplot, 'uPlot.iife.min.js')],
    ['/uplot.css', CSS, join(uplot, 'uPlot.min.css')],
    ...modules.map((name): [string, string, string] => [`/page/${name}`, SCRIPT, join(BUILT, name)]),
  ];
  const read = files.map(async ([path, type, file]) => [path, { type, body: await readFile(file) }] as const);
  return new Map(await Promise.all(read));
}
