/** Redis glob patterns: `*`, `?`, `[a-c]`, `[^a]` and backslash escapes. */

/**
 * Matches a text against a pattern. With `isPrefix`, the text only has to be the start of a match. Backtracks only to
 * the last `*`, which avoids exponential running time.
 */
export function matchesGlob(pattern: string, text: string, { isPrefix = false } = {}): boolean {
  let [at, from] = [0, 0];
  let [starAt, starFrom] = [-1, 0];
  while (from < text.length) {
    if (pattern[at] === '*') {
      starAt = at += 1;
      starFrom = from;
      continue;
    }
    const next = at < pattern.length ? matchCharacter(pattern, at, text.charCodeAt(from)) : -1;
    if (next >= 0) {
      at = next;
      from += 1;
    } else if (starAt < 0) return false;
    else {
      at = starAt;
      from = starFrom += 1;
    }
  }
  while (pattern[at] === '*') at += 1;
  return isPrefix || at === pattern.length;
}

/** Returns the part of the pattern before its first wildcard, unescaped. */
export function literalPrefix(pattern: string): string {
  let prefix = '';
  for (let at = 0; at < pattern.length; at += 1) {
    if ('*?['.includes(pattern[at]!)) break;
    if (pattern[at] === '\\' && at + 1 < pattern.length) at += 1;
    prefix += pattern[at]!;
  }
  return prefix;
}

/** Matches one character against the pattern element at `at`. Returns the next pattern index, or -1 on a mismatch. */
function matchCharacter(pattern: string, at: number, code: number): number {
  const first = pattern[at]!;
  if (first === '?') return at + 1;
  if (first === '[') return matchCharacterClass(pattern, at + 1, code);
  const isEscaped = first === '\\' && at + 1 < pattern.length;
  const literal = isEscaped ? at + 1 : at;
  return pattern.charCodeAt(literal) === code ? literal + 1 : -1;
}

/** Matches a character class and returns the next index, or -1. As in Redis, the closing bracket is optional. */
function matchCharacterClass(pattern: string, start: number, code: number): number {
  const isNegated = pattern[start] === '^';
  let at = isNegated ? start + 1 : start;
  let isIn = false;
  for (; at < pattern.length && pattern[at] !== ']'; at += 1) {
    if (pattern[at] === '\\' && at + 1 < pattern.length) at += 1;
    const low = pattern.charCodeAt(at);
    const isRange = pattern[at + 1] === '-' && at + 2 < pattern.length;
    const high = isRange ? pattern.charCodeAt(at + 2) : low;
    if (isRange) at += 2;
    isIn ||= code >= Math.min(low, high) && code <= Math.max(low, high);
  }
  return isIn === isNegated ? -1 : Math.min(at + 1, pattern.length);
}
