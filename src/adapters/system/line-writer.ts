/** Writes lines to a file descriptor, and drops them rather than wait for a reader or fail with it. */
import { writeSync } from 'node:fs';

/** Lines that are kept for a slow reader. Beyond this size the oldest are dropped, so the last line is always kept. */
export const QUEUE_BYTES_MAX = 1024 * 1024;
const RETRY_MS = 50;
const LINE_END = 0x0a;

let droppedInProcess = 0;

/** The lines that this process has dropped. A line counts once for each destination that missed it. */
export function droppedLines(): number {
  return droppedInProcess;
}

export class LineWriter {
  /** Added to the line that reports dropped lines. */
  fields: object = {};
  /** Runs before each attempt to write. */
  beforeWriting: (() => void) | undefined;
  readonly #queue: Buffer[] = [];
  #queuedBytes = 0;
  /** The remainder of the text that is being written, and the number of lines that are lost if the write fails. */
  #currentWrite: { bytes: Buffer; readonly lines: number } | undefined;
  /** Whether `#currentWrite` is the report of dropped lines. */
  #isReporting = false;
  #unreportedDrops = 0;
  #endsMidLine = false;
  #isRetryDue = false;

  /** A pipe, socket or terminal must be in non-blocking mode. */
  constructor(private readonly descriptor: number) {}

  /** Writes at once if the destination has room. Never throws. */
  write(text: string | Uint8Array): void {
    const bytes = Buffer.from(text);
    if (bytes.length === 0) return;
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    this.flush();
    while (this.#queuedBytes > QUEUE_BYTES_MAX && this.#queue.length > 1)
      this.#countDroppedLines(countLines(this.#shift()!));
  }

  /** Writes the waiting lines. Returns false if some still wait for the reader, and then tries again later. */
  flush(): boolean {
    if (this.#currentWrite === undefined && this.#queue.length === 0) return true;
    try {
      this.beforeWriting?.();
      while ((this.#currentWrite ??= this.#takeNextWrite()) !== undefined) {
        const { bytes } = this.#currentWrite;
        const written = writeSync(this.descriptor, bytes);
        this.#endsMidLine = written < bytes.length;
        if (this.#endsMidLine) this.#currentWrite.bytes = bytes.subarray(written);
        else this.#currentWrite = undefined;
      }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return this.#retryLater();
      this.#dropAll();
    }
    return true;
  }

  #takeNextWrite(): { bytes: Buffer; lines: number } | undefined {
    if (this.#unreportedDrops > 0) {
      const [lines, bytes] = [this.#unreportedDrops, Buffer.from(this.#formatDropReport())];
      this.#unreportedDrops = 0;
      this.#isReporting = true;
      return { bytes, lines };
    }
    this.#isReporting = false;
    const bytes = this.#shift();
    return bytes && { bytes, lines: countLines(bytes) };
  }

  #formatDropReport(): string {
    const line = {
      level: 'warn',
      time: new Date().toISOString(),
      ...this.fields,
      event: 'linesDropped',
      dropped: this.#unreportedDrops,
      msg: 'Log lines were dropped, because their reader was too slow or they could not be written',
    };
    // A full disk may have taken only a part of the last line.
    return `${this.#endsMidLine ? '\n' : ''}${JSON.stringify(line)}\n`;
  }

  #shift(): Buffer | undefined {
    const bytes = this.#queue.shift();
    this.#queuedBytes -= bytes?.length ?? 0;
    return bytes;
  }

  #retryLater(): false {
    if (this.#isRetryDue) return false;
    this.#isRetryDue = true;
    setTimeout(() => {
      this.#isRetryDue = false;
      this.flush();
    }, RETRY_MS).unref();
    return false;
  }

  #dropAll(): void {
    const lines = this.#currentWrite?.lines ?? 0;
    // The lines of a failed report have been counted before.
    if (this.#isReporting) this.#unreportedDrops += lines;
    else this.#countDroppedLines(lines);
    this.#currentWrite = undefined;
    while (this.#queue.length > 0) this.#countDroppedLines(countLines(this.#shift()!));
  }

  #countDroppedLines(lines: number): void {
    this.#unreportedDrops += lines;
    droppedInProcess += lines;
  }
}

function countLines(bytes: Buffer): number {
  let lines = 0;
  for (let at = bytes.indexOf(LINE_END); at >= 0; at = bytes.indexOf(LINE_END, at + 1)) lines += 1;
  return Math.max(1, lines);
}
