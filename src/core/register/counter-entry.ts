/**
 * Stores the result of an increment in a second window entry, directly after the increment's own (docs/protocol.md rule
 * 26b). An older release sees a failed operation of an unknown process, and keeps it like any other.
 *
 *   incarnation, in hex digits: marker 8 | tag 2 | high bits of the magnitude 6
 *   fingerprint: low 32 bits of the magnitude
 */
import { COUNTER_FAILURES, type CounterResult } from './counter.js';
import type { OpWindow, WindowEntry } from './op-window.js';

const MARKER = 'ffffffff';
const TAGS = ['positive', 'negative', ...COUNTER_FAILURES] as const;
const LOW_RANGE = 2 ** 32;
const HIGH_RANGE = 2 ** 24;
const SMALL_POSITIVE = `${MARKER}00000000`;

export function counterEntry({ opTime, version }: WindowEntry, result: CounterResult): WindowEntry {
  const magnitude = typeof result === 'number' ? Math.abs(result) : 0;
  const tag = typeof result === 'number' ? (result < 0 ? 'negative' : 'positive') : result;
  const high = TAGS.indexOf(tag) * HIGH_RANGE + Math.floor(magnitude / LOW_RANGE);
  const opIncarnation = high === 0 ? SMALL_POSITIVE : MARKER + high.toString(16).padStart(8, '0');
  return {
    opTime,
    opIncarnation,
    fingerprint: magnitude % LOW_RANGE,
    applied: false,
    existed: false,
    afterLww: false,
    version,
  };
}

/** Returns the result that was recorded with an entry of the window, or undefined if it is not an increment's. */
export function recordedCounter(window: OpWindow, { opTime, opIncarnation }: WindowEntry): CounterResult | undefined {
  const entries = window.entries();
  const next = entries[entries.findIndex((one) => one.opTime === opTime && one.opIncarnation === opIncarnation) + 1];
  if (next?.opTime !== opTime || !next.opIncarnation.startsWith(MARKER)) return undefined;
  const high = parseInt(next.opIncarnation.slice(MARKER.length), 16);
  const tag = TAGS[Math.floor(high / HIGH_RANGE)];
  const magnitude = (high % HIGH_RANGE) * LOW_RANGE + next.fingerprint;
  if (tag === 'positive') return magnitude;
  return tag === 'negative' ? -magnitude : tag;
}
