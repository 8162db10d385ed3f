/**
 * AVA loads this module into the process of each test file, to save CPU time. The nodes and commands that a test starts
 * are unaffected.
 */
import { readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

/** A location in a stack trace. The URL of a batched file has a suffix, and that of a planted bug has a query. */
const LOCATION = /(file:\/\/[^\s?]+\.js)(?:\.batched\.mjs|\?\S*?)?:(\d+):(\d+)/g;

/** @type {Map<string, ReturnType<typeof readSourceMap>>} */
const sourceMaps = new Map();

loadSourceMapsOnDemand();

/** Replaces the source map support that AVA turns on, which parses the map of every module while loading it. */
function loadSourceMapsOnDemand() {
  const format = Error.prepareStackTrace?.bind(Error);
  if (format === undefined) return;
  process.setSourceMapsEnabled(false);
  Error.prepareStackTrace = (error, frames) => String(format(error, frames)).replace(LOCATION, sourceLocation);
}

/**
 * Translates a location in compiled code to its source, if the module has a source map.
 * @param {string} location
 * @param {string} url
 * @param {string} line
 * @param {string} column
 */
function sourceLocation(location, url, line, column) {
  if (!sourceMaps.has(url)) sourceMaps.set(url, readSourceMap(url));
  const entry = sourceMaps.get(url)?.findEntry(Number(line) - 1, Number(column) - 1);
  if (entry === undefined || !('originalSource' in entry)) return location;
  const source = resolve(fileURLToPath(url), '..', entry.originalSource);
  return `${source}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
}

/**
 * Never throws, because that would replace the error whose stack is being read.
 * @param {string} url of a module
 */
function readSourceMap(url) {
  try {
    return new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')));
  } catch {
    return undefined;
  }
}
