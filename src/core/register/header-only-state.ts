/**
 * The state of a record whose value was not read. It has no content, so it cannot pass for a damaged or empty state.
 */
import type { Micros } from './ballot.js';
import type { RecordHeader } from './register.js';
import type { Version } from './version.js';

type Fields = NonNullable<RecordHeader['state']>;

export class HeaderState implements Fields {
  readonly version: Version;
  readonly hasValue: boolean;
  readonly hasPendingWrite: boolean;
  readonly expiresAt: Micros;
  readonly sweepAt: Micros;
  readonly opTimeMax: Micros;

  constructor(
    state: Omit<Fields, 'isExpired' | 'valueLength'>,
    readonly valueLength: number,
  ) {
    this.version = state.version;
    this.hasValue = state.hasValue;
    this.hasPendingWrite = state.hasPendingWrite;
    this.expiresAt = state.expiresAt;
    this.sweepAt = state.sweepAt;
    this.opTimeMax = state.opTimeMax;
  }

  isExpired(now: Micros): boolean {
    return this.hasValue && this.expiresAt > 0 && this.expiresAt <= now;
  }
}
