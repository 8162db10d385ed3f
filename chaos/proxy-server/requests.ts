/**
 * Parses request bodies as Toxiproxy does: field names are case-insensitive, and unknown or null fields are ignored.
 */

/** An API error with Toxiproxy's message and HTTP status. */
export class ApiError extends Error {
  constructor(
    message: string,
    readonly status: number,
  ) {
    super(message);
  }
}

export type Fields = Readonly<Record<string, unknown>>;

export function parseBody(text: string): unknown {
  if (text.trim() === '') throw badBody('EOF');
  try {
    return JSON.parse(text) as unknown;
  } catch (error) {
    throw badBody((error as Error).message);
  }
}

export function fieldsOf(value: unknown): Fields {
  if (typeof (value ?? {}) !== 'object' || Array.isArray(value)) throw badBody('expected a JSON object');
  return Object.fromEntries(Object.entries(value ?? {}).map(([name, field]) => [name.toLowerCase(), field as unknown]));
}

/** Returns a field's value, or `otherwise` if it is missing. Throws if the two have different types. */
export function fieldOf<T extends string | number | boolean>(fields: Fields, name: string, otherwise: T): T {
  const value = fields[name] ?? otherwise;
  if (typeof value === typeof otherwise) return value as T;
  throw badBody(`${name} must be a ${typeof otherwise}`);
}

export function badBody(why: string): ApiError {
  return new ApiError(`bad request body: ${why}`, 400);
}
