/** Writes the list of everything that a salvage could not read, one JSON object per line. */
import { appendFileSync } from 'node:fs';
import { PRIVATE_FILE } from '../../adapters/disk/private-files.js';
import { LAST_KEY, textKey, type KeySpan } from '../../adapters/salvage/byte-keys.js';
import { isReservedKey } from '../../core/idempotency/idempotency-record.js';
import type { AffectedKey } from './salvage-folders.js';

export const LOSS_REPORT_FILE = 'salvage.ndjson';
/** How many keys of each kind the command prints. */
const SHOWN_KEYS = 10;
const BUFFER_CHARACTERS = 256 * 1024;

/** Both ends are included. Null stands for the first or the last key. */
export interface ReportedKeyRange {
  readonly from: string | null;
  readonly to: string | null;
}

export function toReportedRange({ from, to }: KeySpan): ReportedKeyRange {
  return { from: from === '' || isReservedKey(from) ? null : textKey(from), to: to === LAST_KEY ? null : textKey(to) };
}

export class LossReport {
  readonly counts = { lost: 0, outdated: 0 };
  readonly shown: Readonly<Record<AffectedKey['kind'], string[]>> = { lost: [], outdated: [] };
  #buffer = '';

  constructor(readonly file: string) {}

  readonly addKey = (listed: AffectedKey): void => {
    if (++this.counts[listed.kind] <= SHOWN_KEYS) this.shown[listed.kind].push(listed.key);
    this.#add(listed);
  };

  finish(ranges: readonly ReportedKeyRange[], unreadable: readonly object[]): void {
    for (const range of ranges) this.#add({ kind: 'range', ...range });
    for (const one of unreadable) this.#add({ kind: 'unreadable', ...one });
    this.#write(true);
  }

  #add(line: object): void {
    this.#buffer += `${JSON.stringify(line)}\n`;
    if (this.#buffer.length > BUFFER_CHARACTERS) this.#write(false);
  }

  #write(flush: boolean): void {
    appendFileSync(this.file, this.#buffer, { mode: PRIVATE_FILE, flush });
    this.#buffer = '';
  }
}
