import type { Sources } from './sources.js';

const leftover = /\b(?:TODO|FIXME|XXX|HACK)\b/; // tidy: names the words
const narrowed = /\btest(?:\.\w+)*\.(?:only|skip|todo|failing)(?:\.\w+)*\(/;

/** Returns the lines that contain a marker for unfinished work. */
export const leftovers = (sources: Sources): string[] => linesThat(sources, (line) => leftover.test(line));

/**
 * Returns the lines that disable a test or make it exclusive. Selecting `test.skip` conditionally, for example if a
 * program is not installed, is allowed.
 */
export const disabledTests = (sources: Sources): string[] => linesThat(sources, (line) => narrowed.test(line));

function linesThat(sources: Sources, isFault: (line: string) => boolean): string[] {
  return [...sources].flatMap(([path, text]) =>
    text
      .split('\n')
      .map((line, index) => ({ line, at: `${path}:${index + 1}` }))
      .filter(({ line }) => isFault(line) && !line.endsWith('// tidy: names the words'))
      .map(({ line, at }) => `${at} ${line.trim()}`),
  );
}
