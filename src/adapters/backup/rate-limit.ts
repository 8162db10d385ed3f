import { setTimeout as pause } from 'node:timers/promises';
import type { BackupEntry } from './parts.js';

/** Holds a backup or a restore to so many bytes of keys and records a second, on average since it began. */
export class RateLimit {
  #dueMs = performance.now();

  constructor(private readonly bytesPerSecond = Infinity) {}

  /** Resolves when these entries, and all before them, have had their time. */
  async admit(entries: readonly BackupEntry[]): Promise<void> {
    const bytes = entries.reduce((sum, { key, record }) => sum + key.length + record.length, 0);
    this.#dueMs += (bytes / this.bytesPerSecond) * 1_000;
    const earlyMs = this.#dueMs - performance.now();
    if (earlyMs > 0) await pause(earlyMs);
  }
}
