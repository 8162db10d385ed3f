import { createHmac } from 'node:crypto';
import type { CursorSigner } from '../../ports/cursor-signer.js';

/** Signs scan cursors with HMAC-SHA-256 (RFC 2104) and encodes them as unpadded base64url (RFC 4648). */
export const hmacCursorSigner: CursorSigner = {
  mac: (secret, bytes) => createHmac('sha256', secret).update(bytes).digest(),
  toText: (bytes) => Buffer.from(bytes).toString('base64url'),
  fromText: (text) => {
    const bytes = Buffer.from(text, 'base64url');
    // Accept only the canonical encoding, because Node ignores invalid characters and unused trailing bits.
    return bytes.toString('base64url') === text ? bytes : undefined;
  },
};
