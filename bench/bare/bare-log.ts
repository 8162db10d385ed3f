/** A minimal write-ahead log with group commit, on the same segment files as a real node uses. */
import type { WalDisk, Segment } from '../../src/ports/wal-disk.js';
import { SEGMENT_BYTES } from '../../src/node/log/write-ahead-log.js';

export class BareLog {
  readonly #segment: Segment;
  #at = 0;
  #records: Uint8Array[] = [];
  #waiting: (() => void)[] = [];
  #isWriting = false;

  constructor(disk: WalDisk) {
    this.#segment = disk.add();
  }

  write(records: readonly Uint8Array[], done: () => void): void {
    for (const record of records) this.#records.push(record);
    this.#waiting.push(done);
    if (!this.#isWriting) this.#writeAll();
  }

  /** Writes the queued records, unless a completion callback has already started the next write. */
  #writeQueued(): void {
    if (this.#waiting.length > 0 && !this.#isWriting) this.#writeAll();
  }

  #writeAll(): void {
    const bytes = Buffer.concat(this.#records);
    const waiting = this.#waiting;
    this.#records = [];
    this.#waiting = [];
    this.#isWriting = true;
    if (this.#at + bytes.length > SEGMENT_BYTES) this.#at = 0;
    this.#segment.write(this.#at, bytes, (error) => {
      if (error !== null) process.exit(1);
      this.#isWriting = false;
      for (const done of waiting) done();
      this.#writeQueued();
    });
    this.#at += bytes.length;
  }
}
