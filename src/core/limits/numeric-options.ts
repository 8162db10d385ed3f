/** Validation of numeric options. */
import { invalidArgument } from '../errors.js';
import { checkOptions } from '../option-names.js';

interface Bounds {
  readonly above?: number;
  readonly least?: number;
  readonly most?: number;
  readonly whole?: boolean;
}

/** Returns `value` if it is within the bounds. Otherwise throws INVALID_ARGUMENT stating them. */
export function checked(name: string, value: number, bounds: Bounds): number {
  const { above = -Infinity, least = -Infinity, most = Number.MAX_VALUE, whole = false } = bounds;
  const isNumber = typeof value === 'number' && (!whole || Number.isSafeInteger(value));
  if (isNumber && value > above && value >= least && value <= most) return value;
  throw invalidArgument(`${name} must be ${describe(bounds)}, not ${String(value)}`);
}

/** The bounds and the default (`otherwise`) of a numeric option. */
type Setting = Bounds & { readonly otherwise: number };

/**
 * Validates numeric options and applies their defaults. Throws INVALID_ARGUMENT for a value out of bounds, or an option
 * that is in neither `settings` nor `others`. `what` names the API in error messages.
 */
export function checkedNumbers<Name extends string>(
  what: string,
  options: { readonly [N in Name]?: number | undefined },
  settings: Readonly<Record<Name, Setting>>,
  others: Readonly<Record<string, true>> = {},
): Readonly<Record<Name, number>> {
  const names = Object.keys(settings) as Name[];
  const known = { ...others, ...Object.fromEntries(names.map((name) => [name, true as const])) };
  checkOptions<object>(what, options, known);
  const values = names.map((name) => [name, checked(name, options[name] ?? settings[name].otherwise, settings[name])]);
  return Object.fromEntries(values) as Record<Name, number>;
}

function describe({ above, least, most, whole }: Bounds): string {
  const limits = [
    above === undefined ? '' : `above ${above}`,
    least === undefined ? '' : `at least ${least}`,
    most === undefined ? '' : `at most ${most}`,
  ].filter((limit) => limit !== '');
  return [whole === true ? 'a whole number' : 'a number', limits.join(' and ')].join(' ').trimEnd();
}
