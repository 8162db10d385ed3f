/**
 * The encoding of an operation's outcome outside the window (docs/protocol.md rules 14b and 20f). Sizes in bytes:
 *
 *   opTime 8 | opIncarnation 8 | recorder 8 | fingerprint 4 | flags 1 | version 22 | counter tag 1 | counter magnitude 8
 *
 * Only retained outcomes use the recorder.
 */
import type { Ballot } from './ballot.js';
import { COUNTER_FAILURES, type CounterResult } from './counter.js';
import {
  incarnationAt,
  isIncarnationAt,
  packedIncarnation,
  putIncarnation,
  readUint16,
  readUint32,
  readUint64,
  writeUint16,
  writeUint32,
  writeUint64,
} from './packed-numbers.js';
import type { Version } from './version.js';

/** The recorded outcome of an operation, which every retry returns. */
export interface WindowEntry {
  readonly opTime: number;
  readonly opIncarnation: string;
  /** Hash of the payload: the same operation id with another payload is OP_MISMATCH. */
  readonly fingerprint: number;
  /** False if the condition failed. Failures are recorded so that a retry cannot succeed later. */
  readonly applied: boolean;
  /** Whether the key had a value before. */
  readonly existed: boolean;
  /** True if the outcome depends on a last-writer-wins write, so it cannot be reported as linearizable (rule 12). */
  readonly afterLww: boolean;
  /** The version that the operation created or, if its condition failed, the key's version at that time. */
  readonly version: Version;
}

export interface OutcomeEntry extends WindowEntry {
  readonly counter: CounterResult | undefined;
}

export type OperationId = Pick<Ballot, 'time' | 'incarnation'>;

const INCARNATION_AT = 8;
export const RECORDER_AT = 16;
const FINGERPRINT_AT = 24;
const FLAGS_AT = 28;
const VERSION_AT = 29;
const COUNTER_TAG_AT = 51;
const MAGNITUDE_AT = 52;
export const OUTCOME_BYTES = 60;

const APPLIED = 1;
const EXISTED = 2;
const AFTER_LWW = 4;
const COUNTER_TAGS = [undefined, 'positive', 'negative', ...COUNTER_FAILURES] as const;

export function isOutcomeOf(bytes: Uint8Array, at: number, { time, incarnation }: OperationId): boolean {
  return readUint64(bytes, at) === time && isIncarnationAt(bytes, at + INCARNATION_AT, packedIncarnation(incarnation));
}

export function isWellFormedOutcome(bytes: Uint8Array, at: number): boolean {
  const largest = Math.max(
    readUint64(bytes, at),
    readUint64(bytes, at + VERSION_AT),
    readUint64(bytes, at + MAGNITUDE_AT),
  );
  return largest <= Number.MAX_SAFE_INTEGER && bytes[at + COUNTER_TAG_AT]! < COUNTER_TAGS.length;
}

export function writeOutcome(bytes: Uint8Array, at: number, entry: OutcomeEntry): void {
  const { version, counter } = entry;
  writeUint64(bytes, at, entry.opTime);
  putIncarnation(bytes, at + INCARNATION_AT, entry.opIncarnation);
  writeUint32(bytes, at + FINGERPRINT_AT, entry.fingerprint);
  bytes[at + FLAGS_AT] =
    (entry.applied ? APPLIED : 0) | (entry.existed ? EXISTED : 0) | (entry.afterLww ? AFTER_LWW : 0);
  writeUint64(bytes, at + VERSION_AT, version.time);
  putIncarnation(bytes, at + VERSION_AT + 8, version.incarnation);
  writeUint32(bytes, at + VERSION_AT + 16, version.sub);
  writeUint16(bytes, at + VERSION_AT + 20, version.index);
  const isSum = typeof counter === 'number';
  bytes[at + COUNTER_TAG_AT] = COUNTER_TAGS.indexOf(isSum ? (counter < 0 ? 'negative' : 'positive') : counter);
  writeUint64(bytes, at + MAGNITUDE_AT, isSum ? Math.abs(counter) : 0);
}

export function outcomeAt(bytes: Uint8Array, at: number): OutcomeEntry {
  const flags = bytes[at + FLAGS_AT]!;
  const tag = COUNTER_TAGS[bytes[at + COUNTER_TAG_AT]!];
  const magnitude = readUint64(bytes, at + MAGNITUDE_AT);
  return {
    opTime: readUint64(bytes, at),
    opIncarnation: incarnationAt(bytes, at + INCARNATION_AT),
    fingerprint: readUint32(bytes, at + FINGERPRINT_AT),
    applied: (flags & APPLIED) !== 0,
    existed: (flags & EXISTED) !== 0,
    afterLww: (flags & AFTER_LWW) !== 0,
    version: {
      time: readUint64(bytes, at + VERSION_AT),
      incarnation: incarnationAt(bytes, at + VERSION_AT + 8),
      sub: readUint32(bytes, at + VERSION_AT + 16),
      index: readUint16(bytes, at + VERSION_AT + 20),
    },
    counter: tag === 'positive' ? magnitude : tag === 'negative' ? -magnitude : tag,
  };
}
