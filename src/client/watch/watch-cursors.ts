/** Creates and verifies watch cursors: signed strings that hold a position in each node's change log. */
import { rangeFingerprint } from '../../core/scan/cursor.js';
import { boundProblem, type KeyRange } from '../../core/scan/key-range.js';
import { joinMac, macKey, sameMac, splitMac } from '../../core/scan/mac.js';
import type { ChangeLogPositions } from '../../core/watch/gap-detection.js';
import type { CursorSigner } from '../../ports/cursor-signer.js';
import { refuse } from '../calls/settings.js';

/**
 * How long a watch cursor is valid. It must expire before tombstones are purged (docs/protocol.md rule 17), even with
 * clock skew, or a resumed watch could miss deletions.
 */
export const CURSOR_LIFETIME_MS = 3 * 3_600_000;

export interface TimestampedCursor {
  readonly positions: ChangeLogPositions;
  /** The last key delivered by a snapshot: '' at its start, or undefined if no snapshot is in progress. */
  readonly through: string | undefined;
  /** The cluster's time at which the watch was last connected. */
  readonly atMs: number;
}

/** The serialized form of a cursor. */
type SerializedCursor = readonly [
  fingerprint: number,
  atMs: number,
  places: readonly (readonly [node: string, log: string, position: number])[],
  through: string | null,
];

export class WatchCursors {
  readonly #secret: string;

  /** @param secret - the `cursorSecret` option */
  constructor(
    private readonly seal: CursorSigner,
    private readonly range: KeyRange,
    cluster: string,
    secret: string | undefined,
  ) {
    this.#secret = macKey('watch', cluster, secret);
  }

  make({ positions, through, atMs }: TimestampedCursor): string {
    const listed = [...positions].map(([node, { log, position }]) => [node, log, position] as const);
    const written: SerializedCursor = [rangeFingerprint(this.range), Math.round(atMs), listed, through ?? null];
    const encoded = new TextEncoder().encode(JSON.stringify(written));
    return this.seal.toText(joinMac(encoded, this.seal.mac(this.#secret, encoded)));
  }

  /** Decodes a cursor. Throws INVALID_ARGUMENT if it is invalid, has expired, or was created for another range. */
  read(text: unknown, nowMs: number): TimestampedCursor {
    if (typeof text !== 'string') refuse(`a cursor must be a string, not ${typeof text}`);
    const bytes = this.seal.fromText(text);
    const sealed = bytes && splitMac(bytes);
    if (sealed === undefined || !sameMac(sealed.mac, this.seal.mac(this.#secret, sealed.encoded)))
      refuse(INVALID_CURSOR_MESSAGE);
    const [fingerprint, atMs, positions, through] = parseCursor(sealed.encoded) ?? refuse(INVALID_CURSOR_MESSAGE);
    if (fingerprint !== rangeFingerprint(this.range))
      refuse(
        'the cursor was made with another range: pass the same key, prefix, from and to, or begin without a cursor',
      );
    if (nowMs - atMs > CURSOR_LIFETIME_MS) refuse(EXPIRED_CURSOR_MESSAGE);
    return {
      atMs,
      positions: new Map(positions.map(([node, log, position]) => [node, { log, position }])),
      through: through ?? undefined,
    };
  }
}

/** Checks every field, because anyone can sign a cursor unless `cursorSecret` is set. */
function parseCursor(encoded: Uint8Array): SerializedCursor | undefined {
  const isText = (text: unknown): boolean => boundProblem('text', text) === undefined;
  try {
    const cursor = JSON.parse(new TextDecoder().decode(encoded)) as SerializedCursor;
    const [, atMs, positions, through] = cursor;
    const arePositions = positions.every(
      ([node, log, position]) => isText(node) && isText(log) && Number.isSafeInteger(position) && position >= 0,
    );
    return arePositions && Number.isFinite(atMs) && (through === null || isText(through)) ? cursor : undefined;
  } catch {
    return undefined;
  }
}

const INVALID_CURSOR_MESSAGE =
  'the watch cursor is invalid, was modified, or belongs to another cluster: pass `change.cursor` unmodified, or start ' +
  'without a cursor';
const EXPIRED_CURSOR_MESSAGE =
  'the cursor is more than three hours old, and deletions since then may have been purged: discard the state built from ' +
  'the watch, and start a new one with `snapshot: true`';
