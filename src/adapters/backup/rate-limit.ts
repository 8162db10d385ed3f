import { setTimeout as pause } from 'node:timers/promises';
import type { BackupEntry } from './part-files.js';

/** Limits a backup or restore to a number of key and record bytes per second, averaged since its start. */
export class RateLimit {
  #nextAllowedAtMs = performance.now();

  constructor(private readonly bytesPerSecond = Infinity) {}

  /** Waits until the rate limit allows these entries in addition to all earlier ones. */
  async admit(entries: readonly BackupEntry[]): Promise<void> {
    const bytes = entries.reduce((sum, { key, record }) => sum + key.length + record.length, 0);
    this.#nextAllowedAtMs += (bytes / this.bytesPerSecond) * 1_000;
    const earlyMs = this.#nextAllowedAtMs - performance.now();
    if (earlyMs > 0) await pause(earlyMs);
  }
}
