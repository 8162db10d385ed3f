/** Creates and verifies scan cursors, which are opaque signed strings. */
import { CURSOR_VERSION, decodeCursor, encodeCursor, rangeFingerprint, type Cursor } from '../../core/scan/cursor.js';
import type { KeyRange } from '../../core/scan/key-range.js';
import type { Level } from '../../core/level.js';
import { joinMac, macKey, sameMac, splitMac } from '../../core/scan/mac.js';
import type { CursorSigner } from '../../ports/cursor-signer.js';
import { refuse } from '../calls/settings.js';

export class Cursors {
  readonly #secret: string;
  readonly #acceptedSecrets: readonly string[];

  /**
   * @param secret - the `cursorSecret` option. If it is undefined, the cluster's name is used, which detects corrupt
   * and foreign cursors but not forged ones.
   */
  constructor(
    private readonly seal: CursorSigner,
    cluster: string,
    secret: string | undefined,
  ) {
    this.#secret = macKey('cursor', cluster, secret);
    // Also accept cursors from before release 0.1.0, whose signing key omitted the cluster name. That is safe: they still
    // prove knowledge of the secret, and hold only a key, which means the same in every cluster.
    this.#acceptedSecrets =
      secret === undefined ? [this.#secret] : [this.#secret, `fulcrum cursor by secret ${secret}`];
  }

  make(range: KeyRange, level: Level, position: string): string {
    const { reverse } = range;
    const encoded = encodeCursor({ level, fingerprint: rangeFingerprint(range), reverse, position });
    return this.seal.toText(joinMac(encoded, this.seal.mac(this.#secret, encoded)));
  }

  /** Decodes a cursor. Throws INVALID_ARGUMENT if it is invalid or was created for another range or level. */
  read(text: unknown, range: KeyRange, level: Level | undefined): Cursor {
    const cursor = this.#verifyAndDecode(text);
    if (cursor.reverse !== range.reverse || cursor.fingerprint !== rangeFingerprint(range)) {
      refuse(
        'the cursor was made with other options: pass the same prefix, from, to and reverse as for the previous page, ' +
          'or begin without a cursor',
      );
    }
    if (level !== undefined && level !== cursor.level) {
      refuse(
        `the cursor was made at level ${cursor.level}, and this call asks for ${level}: omit the level to continue ` +
          `at ${cursor.level}, or begin without a cursor`,
      );
    }
    return cursor;
  }

  #verifyAndDecode(text: unknown): Cursor {
    if (typeof text !== 'string') refuse(`a cursor must be a string, not ${typeof text}`);
    const bytes = this.seal.fromText(text);
    const sealed = bytes && splitMac(bytes);
    if (sealed === undefined) refuse(INVALID_CURSOR_MESSAGE);
    const { encoded, mac } = sealed;
    if (!this.#acceptedSecrets.some((secret) => sameMac(mac, this.seal.mac(secret, encoded))))
      refuse(INVALID_CURSOR_MESSAGE);
    if (encoded[0]! > CURSOR_VERSION) {
      refuse(
        `the cursor was made by a later version of the SDK (cursor version ${encoded[0]}, supported up to ` +
          `${CURSOR_VERSION}): upgrade this SDK, or start without a cursor`,
      );
    }
    return decodeCursor(encoded) ?? refuse(INVALID_CURSOR_MESSAGE);
  }
}

const INVALID_CURSOR_MESSAGE =
  "the cursor is invalid, was modified, or belongs to another cluster or cursorSecret: pass the previous page's " +
  'nextCursor unchanged, or start without a cursor';
