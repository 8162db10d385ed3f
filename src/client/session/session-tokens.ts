/** Tokens of sessions as callers see them: opaque texts, made and checked. */
import { joinMac, macKey, sameMac, splitMac } from '../../core/scan/mac.js';
import {
  decodeStandings,
  encodeStandings,
  SESSION_TOKEN_VERSION,
  type KeyHash,
  type KeyStanding,
} from '../../core/session/session-token.js';
import type { CursorSeal } from '../../ports/cursor-seal.js';
import { refuse } from '../calls/settings.js';

/** Characters of the longest token: what 10 000 keys need, and as much again. */
const LENGTH_MAX = 512 * 1_024;

export class SessionTokens {
  readonly #secret: string;

  /** @param secret - as of cursors */
  constructor(
    private readonly seal: CursorSeal,
    cluster: string,
    secret: string | undefined,
  ) {
    this.#secret = macKey('session', cluster, secret);
  }

  make(standings: ReadonlyMap<KeyHash, KeyStanding>): string {
    const encoded = encodeStandings(standings);
    return this.seal.toText(joinMac(encoded, this.seal.mac(this.#secret, encoded)));
  }

  /** Throws INVALID_ARGUMENT for a token that is none, was changed, or is another cluster's. */
  read(text: unknown): Map<KeyHash, KeyStanding> {
    if (typeof text !== 'string') refuse(`the token of a session must be a text, not ${typeof text}`);
    const bytes = text.length > LENGTH_MAX ? undefined : this.seal.fromText(text);
    if (bytes === undefined || bytes.length === 0) refuse(NOT_OURS);
    if (bytes[0]! > SESSION_TOKEN_VERSION) {
      refuse(
        `the token of the session was made by a later version of the SDK (its version is ${bytes[0]}, this one reads ` +
          `up to ${SESSION_TOKEN_VERSION}): update this one, or begin a session without it`,
      );
    }
    const parts = splitMac(bytes);
    if (parts === undefined || !sameMac(parts.mac, this.seal.mac(this.#secret, parts.encoded))) refuse(NOT_OURS);
    return decodeStandings(parts.encoded) ?? refuse(NOT_OURS);
  }
}

const NOT_OURS =
  'the token is none of a session of this cluster, or was changed on its way: pass `session.token` as it is, ' +
  'or begin a session without one';
