/** Cursors of watches: how far the log of each node was followed, sealed as those of scans are. */
import { rangeFingerprint } from '../../core/scan/cursor.js';
import type { KeyRange } from '../../core/scan/key-range.js';
import { joinMac, macKey, sameMac, splitMac } from '../../core/scan/mac.js';
import type { Places } from '../../core/watch/coverage.js';
import type { CursorSeal } from '../../ports/cursor-seal.js';
import { refuse } from '../calls/settings.js';

/**
 * How long a cursor is good: shorter than G of rule 17 by more than clocks differ, since a deletion that is older may
 * be forgotten.
 */
export const CURSOR_LIFETIME_MS = 3 * 3_600_000;

interface WatchCursor {
  readonly places: Places;
  /** The key up to which what there is was read already; '': nothing yet, undefined: it need not be. */
  readonly through: string | undefined;
}

export interface DatedCursor extends WatchCursor {
  /** Wall-clock time at which the watch was last connected. */
  readonly atMs: number;
}

/** A cursor as it is written down. */
type Written = readonly [
  fingerprint: number,
  atMs: number,
  places: readonly (readonly [node: string, log: string, position: number])[],
  through: string | null,
];

export class WatchCursors {
  readonly #secret: string;

  /** @param secret - as of scans */
  constructor(
    private readonly seal: CursorSeal,
    private readonly range: KeyRange,
    cluster: string,
    secret: string | undefined,
  ) {
    this.#secret = macKey('watch', cluster, secret);
  }

  make({ places, through }: WatchCursor, nowMs: number): string {
    const listed = [...places].map(([node, { log, position }]) => [node, log, position] as const);
    const written: Written = [rangeFingerprint(this.range), Math.round(nowMs), listed, through ?? null];
    const encoded = new TextEncoder().encode(JSON.stringify(written));
    return this.seal.toText(joinMac(encoded, this.seal.mac(this.#secret, encoded)));
  }

  /** Throws INVALID_ARGUMENT for a cursor that is none, is too old, or was made for another range. */
  read(text: unknown, nowMs: number): DatedCursor {
    if (typeof text !== 'string') refuse(`a cursor must be a text, not ${typeof text}`);
    const bytes = this.seal.fromText(text);
    const parts = bytes && splitMac(bytes);
    if (parts === undefined || !sameMac(parts.mac, this.seal.mac(this.#secret, parts.encoded))) refuse(NOT_OURS);
    const [fingerprint, atMs, places, through] = JSON.parse(new TextDecoder().decode(parts.encoded)) as Written;
    if (fingerprint !== rangeFingerprint(this.range))
      refuse('the cursor was made with another range: pass the same prefix, from and to, or begin without a cursor');
    if (nowMs - atMs > CURSOR_LIFETIME_MS) refuse(TOO_OLD);
    return {
      atMs,
      places: new Map(places.map(([node, log, position]) => [node, { log, position }])),
      through: through ?? undefined,
    };
  }
}

const NOT_OURS =
  'the cursor is not one of a watch of this cluster, or was changed on its way: pass that of a change as it is, or begin ' +
  'without one';
const TOO_OLD =
  'the cursor is more than three hours old, and deletions since then may be forgotten: drop what was made of the changes ' +
  'so far, and begin with `snapshot: true` instead';
