/** Rejects unknown option names at run time. In plain JavaScript, a typo such as `ttl` for `ttlMs` would be ignored. */
import type { FulcrumError } from '../errors.js';
import { invalidArgument } from '../errors.js';
import { isSharedOption, riskOfIgnoring } from './shared-options.js';

/** The set of an options type's keys. The compiler checks that it is exact. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

/** Options that calls test for truth, so that the text "false" would turn them on. */
const FLAG_NAMES = new Set(['allowStale', 'allSettled', 'keepExpiry', 'snapshot']);

/**
 * Throws INVALID_ARGUMENT if `options` is not an object or has an option that `what` does not support. Data calls also
 * accept those of each other's options that they can safely ignore (shared-options.ts).
 */
export function checkOptions<Options extends object>(
  what: string,
  options: Options,
  names: OptionNames<Options>,
): void {
  const given: unknown = options;
  if (typeof given !== 'object' || given === null) {
    throw invalidArgument(`the options of ${what} must be an object, not ${typeof given}`);
  }
  const known: { readonly [name: string]: unknown } = names;
  // This runs on every call, and for-in avoids the array that Object.keys allocates.
  for (const name in given) {
    if (FLAG_NAMES.has(name)) checkFlag(name, Reflect.get(given, name));
    if (known[name] === true) continue;
    if (!isSharedOption(what, name)) throw unknownOption(what, name, Object.keys(names));
    const risk = riskOfIgnoring(what, name, given as Record<string, unknown>);
    if (risk !== undefined) throw invalidArgument(`${what} has no option "${name}": ${risk}. Nothing was sent.`);
  }
}

export function checkFlag(name: string, value: unknown): void {
  if (typeof (value ?? false) !== 'boolean') throw invalidArgument(`${name} must be true or false`);
}

function unknownOption(what: string, name: string, names: readonly string[]): FulcrumError {
  const meant = suggestSimilarName(name, names);
  const advice = meant === undefined ? `the valid options are ${names.join(', ')}` : `did you mean ${meant}?`;
  return invalidArgument(`${what} has no option ${JSON.stringify(name)}: ${advice}`);
}

/** Suggests the known name that contains `name` or is within two edits of it. */
export function suggestSimilarName(name: string, names: readonly string[]): string | undefined {
  const written = name.toLowerCase();
  const close = names
    .map((known) => ({ known, letters: editDistance(written, known.toLowerCase()) }))
    .filter(({ known, letters }) => letters <= 2 || (written.length > 2 && known.toLowerCase().includes(written)))
    .sort((a, b) => a.letters - b.letters);
  return close[0]?.known;
}

/** Returns the Levenshtein distance. */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i += 1) {
    const next = [i];
    for (let j = 1; j <= b.length; j += 1) {
      next.push(Math.min(next[j - 1]! + 1, row[j]! + 1, row[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1)));
    }
    row = next;
  }
  return row[b.length]!;
}
