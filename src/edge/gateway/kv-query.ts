/** Query parameter parsers. Each throws INVALID_ARGUMENT for invalid input. */
import { invalidArgument } from '../../core/errors.js';
import { isLevel, LEVELS, type Level } from '../../core/level.js';

export function levelOf(query: URLSearchParams): Level | undefined {
  const given = query.get('level')?.toUpperCase();
  if (given === undefined) return undefined;
  return isLevel(given) ? given : refuse(`level must be one of ${LEVELS.join(', ')}, not ${given}`);
}

/** Parses a non-negative integer. The SDK validates its range. */
export function parseIntegerParam(query: URLSearchParams, name: string): number | undefined {
  const given = query.get(name);
  if (given === null) return undefined;
  return /^\d{1,15}$/.test(given) ? Number(given) : refuse(`${name} must be a whole number, not ${given}`);
}

export function parseBooleanParam(query: URLSearchParams, name: string): boolean | undefined {
  const given = query.get(name);
  if (given === null) return undefined;
  if (given === '' || given === 'true') return true;
  return given === 'false' ? false : refuse(`${name} must be true or false, not ${given}`);
}

/** Rejects unknown parameters, so that typos are not silently ignored. */
export function rejectUnknownParams(query: URLSearchParams, known: readonly string[]): void {
  if (query.size === 0) return;
  for (const name of query.keys()) {
    if (!known.includes(name)) refuse(`unknown parameter ${name}; supported parameters are ${known.join(', ')}`);
  }
}

function refuse(message: string): never {
  throw invalidArgument(`Invalid query: ${message}. Nothing was done.`);
}
