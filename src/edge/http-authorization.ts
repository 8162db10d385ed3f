/** Parses the Authorization header: `Bearer NAME:SECRET` or Basic authentication. */
import type { IncomingHttpHeaders } from 'node:http';
import { trimToken } from '../core/access/token.js';

/** Returns the `NAME:SECRET` token, or undefined if the request has no credentials. */
export function tokenIn({ authorization = '' }: IncomingHttpHeaders): string | undefined {
  const [, scheme = '', value = ''] = /^(bearer|basic) +(\S+)$/i.exec(authorization) ?? [];
  if (value === '') return undefined;
  return scheme.toLowerCase() === 'bearer' ? value : trimToken(Buffer.from(value, 'base64').toString());
}
