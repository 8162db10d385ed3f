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
const ASSETS_FOLDER = fileURLToPath(new URL('../../../src/console/page/', import.meta.url));
/** Directory of the compiled browser modules. */
const COMPILED_MODULES_FOLDER = fileURLToPath(new URL('./page/', import.meta.url));

const HTML_MIME_TYPE = 'text/html; charset=utf-8';
const CSS_MIME_TYPE = 'text/css; charset=utf-8';
const SCRIPT_MIME_TYPE = 'text/javascript; charset=utf-8';
const SVG_MIME_TYPE = 'image/svg+xml';

/** Loads the page's files once, from a fixed list, so that a request can never reach another file. */
export async function readStaticFiles(): Promise<ReadonlyMap<string, StaticFile>> {
  const uplot = dirname(createRequire(import.meta.url).resolve('uplot'));
  const modules = (await readdir(COMPILED_MODULES_FOLDER)).filter((name) => name.endsWith('.js'));
  const files: [path: string, type: string, file: string][] = [
    ['/', HTML_MIME_TYPE, join(ASSETS_FOLDER, 'index.html')],
    ...['style.css', 'zones.css', 'tables.css'].map((name): [string, string, string] => [
      `/${name}`,
      CSS_MIME_TYPE,
      join(ASSETS_FOLDER, name),
    ]),
    ['/icon.svg', SVG_MIME_TYPE, join(ASSETS_FOLDER, 'icon.svg')],
    ['/uplot.js', SCRIPT_MIME_TYPE, join(uplot, 'uPlot.iife.min.js')],
    ['/uplot.css', CSS_MIME_TYPE, join(uplot, 'uPlot.min.css')],
    ...modules.map((name): [string, string, string] => [
      `/page/${name}`,
      SCRIPT_MIME_TYPE,
      join(COMPILED_MODULES_FOLDER, name),
    ]),
  ];
  const read = files.map(async ([path, type, file]) => [path, { type, body: await readFile(file) }] as const);
  return new Map(await Promise.all(read));
}
