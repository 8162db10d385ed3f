/** Creates and verifies scan cursors, which are opaque signed strings. */
import { decodeCursor, encodeCursor, splitCursorMac, rangeFingerprint, type Cursor } from '../../core/scan/cursor.js';
import type { KeyRange } from '../../core/scan/key-range.js';
import type { Level } from '../../core/level.js';
import { joinMac, macKey, sameMac } from '../../core/scan/mac.js';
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
    const parts = splitCursorMac(this.seal.fromText(text));
    if (typeof parts === 'string') refuse(`the cursor ${parts}`);
    const cursor = this.#acceptedSecrets.some((secret) => sameMac(parts.mac, this.seal.mac(secret, parts.encoded)))
      ? decodeCursor(parts.encoded)
      : undefined;
    return (
      cursor ??
      refuse(
        'the cursor was changed on its way, or belongs to another cluster or another cursorSecret: pass the unmodified ' +
          'nextCursor of the previous page, or begin without a cursor',
      )
    );
  }
}
