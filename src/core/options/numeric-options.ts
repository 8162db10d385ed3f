/** Validation of numeric options. */
import { invalidArgument } from '../errors.js';
import { checkOptions } from './option-names.js';

interface Bounds {
  readonly above?: number;
  readonly min?: number;
  readonly max?: number;
  readonly integer?: boolean;
}

/** Returns `value` if it is within the bounds. Otherwise throws INVALID_ARGUMENT stating them. */
export function checkNumericOption(name: string, value: number, bounds: Bounds): number {
  const { above = -Infinity, min = -Infinity, max = Number.MAX_VALUE, integer = false } = bounds;
  const isNumber = typeof value === 'number' && (!integer || Number.isSafeInteger(value));
  if (isNumber && value > above && value >= min && value <= max) return value;
  throw invalidArgument(`${name} must be ${describeBounds(bounds)}, not ${String(value)}`);
}

/** The bounds and the default (`otherwise`) of a numeric option. */
type NumericOptionSpec = Bounds & { readonly otherwise: number };

/**
 * Validates numeric options and applies their defaults. Throws INVALID_ARGUMENT for a value out of bounds, or an option
 * that is in neither `settings` nor `others`. `what` names the API in error messages.
 */
export function resolveNumericOptions<Name extends string>(
  what: string,
  options: { readonly [N in Name]?: number | undefined },
  settings: Readonly<Record<Name, NumericOptionSpec>>,
  others: Readonly<Record<string, true>> = {},
): Readonly<Record<Name, number>> {
  const names = Object.keys(settings) as Name[];
  const known = { ...others, ...Object.fromEntries(names.map((name) => [name, true as const])) };
  checkOptions<object>(what, options, known);
  const values = names.map((name) => [
    name,
    checkNumericOption(name, options[name] ?? settings[name].otherwise, settings[name]),
  ]);
  return Object.fromEntries(values) as Record<Name, number>;
}

function describeBounds({ above, min, max, integer }: Bounds): string {
  const limits = [
    above === undefined ? '' : `above ${above}`,
    min === undefined ? '' : `at least ${min}`,
    max === undefined ? '' : `at most ${max}`,
  ].filter((limit) => limit !== '');
  return [integer === true ? 'a whole number' : 'a number', limits.join(' and ')].join(' ').trimEnd();
}
