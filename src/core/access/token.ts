/** A user's token, `name:secret`, as it arrives from options, URLs and headers. */
import { invalidArgument } from '../errors.js';

/** Removes the white space and byte order marks that files leave around a name or secret. No valid token has any. */
export function trimToken(token: string): string {
  return token
    .split(':')
    .map((part) => part.trim())
    .join(':');
}

/** Returns the trimmed token, or throws INVALID_ARGUMENT. The error omits the token, because errors are often logged. */
export function parseToken(given: unknown): string {
  const token = typeof given === 'string' ? trimToken(given) : '';
  if (/^[\x21-\x7e]+$/.test(token)) return token;
  throw invalidArgument(
    'token must be a string such as name:secret, in ASCII and with no white space or line break inside it',
  );
}
