/** Generates and hashes user tokens. A token has 256 random bits, so a fast unsalted hash is safe. */
import { createHash, randomBytes } from 'node:crypto';

export const userTokens = {
  make: (): string => randomBytes(32).toString('base64url'),
  hash: (token: string): string => createHash('sha256').update(token).digest('hex'),
};
