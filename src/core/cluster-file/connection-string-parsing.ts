/** Parsing shared by all connection string schemes. Errors never quote the string, which may contain a secret. */
import { invalidArgument, type FulcrumError } from '../errors.js';

/** Parses the query string. Throws INVALID_ARGUMENT for a parameter that is not in `known`. */
export function parseQueryParameters(query: string | undefined, known: readonly string[]): URLSearchParams {
  const parameters = new URLSearchParams(query);
  const unknown = [...parameters.keys()].find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw invalidConnectionString(`"${unknown}" is not known; the parameters are ${known.join(', ')}`);
  return parameters;
}

/** Percent-decodes a user name or secret. */
export function decodeCredential(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    throw invalidConnectionString('the user name and secret must be percent-encoded');
  }
}

/** Whether an address has the credentials of a URL or looks like a token, and so must not be looked up as a host. */
export function mayHoldSecret(text: string): boolean {
  return /@|:[\w-]{16}/.test(text);
}

export function invalidConnectionString(problem: string): FulcrumError {
  return invalidArgument(`The connection string cannot be used: ${problem}. No connection was attempted.`);
}
