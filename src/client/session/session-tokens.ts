/** Creates and verifies session tokens, which are opaque signed strings. */
import { joinMac, macKey, sameMac, splitMac } from '../../core/scan/mac.js';
import {
  decodeSeenStates,
  encodeSeenStates,
  SESSION_TOKEN_VERSION,
  type KeyHash,
  type SeenKeyState,
} from '../../core/session/session-token.js';
import type { CursorSigner } from '../../ports/cursor-signer.js';
import { refuse } from '../calls/settings.js';

/** The maximum token length in characters, well above what 10,000 keys need. */
const LENGTH_MAX = 512 * 1_024;

export class SessionTokens {
  readonly #secret: string;

  /** @param secret - the `cursorSecret` option */
  constructor(
    private readonly seal: CursorSigner,
    cluster: string,
    secret: string | undefined,
  ) {
    this.#secret = macKey('session', cluster, secret);
  }

  make(seenStates: ReadonlyMap<KeyHash, SeenKeyState>): string {
    const encoded = encodeSeenStates(seenStates);
    return this.seal.toText(joinMac(encoded, this.seal.mac(this.#secret, encoded)));
  }

  /** Decodes a token. Throws INVALID_ARGUMENT if it is malformed, was modified, or belongs to another cluster. */
  read(text: unknown): Map<KeyHash, SeenKeyState> {
    if (typeof text !== 'string') refuse(`a session token must be a string, not ${typeof text}`);
    const bytes = text.length > LENGTH_MAX ? undefined : this.seal.fromText(text);
    const sealed = bytes && splitMac(bytes);
    if (sealed === undefined || !sameMac(sealed.mac, this.seal.mac(this.#secret, sealed.encoded)))
      refuse(INVALID_TOKEN_MESSAGE);
    // Only a valid MAC shows that the first byte is a version.
    if (sealed.encoded[0]! > SESSION_TOKEN_VERSION) {
      refuse(
        `the session token was made by a later version of the SDK (token version ${sealed.encoded[0]}, supported ` +
          `up to ${SESSION_TOKEN_VERSION}): upgrade this SDK, or start a session without the token`,
      );
    }
    return decodeSeenStates(sealed.encoded) ?? refuse(INVALID_TOKEN_MESSAGE);
  }
}

const INVALID_TOKEN_MESSAGE =
  'the session token is invalid, was modified, or belongs to another cluster: pass `session.token` unmodified, ' +
  'or start a session without a token';
