/**
 * Verifies LevelDB's own log files, and that LevelDB has replayed them. LevelDB treats any bytes that it cannot read or
 * parse as a torn write and silently drops them, which is safe only for the last, unacknowledged write. Fulcrum syncs
 * each write before the next, so corruption followed by another write means that acknowledged data is lost and the node
 * must not vote. See docs/protocol.md rules 2 and 3, and "Protocol-Aware Recovery for Consensus-Based Storage" (FAST
 * 2018).
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { changesIn, findMidLogCorruption, recordsOf, logSequenceRange } from './level-log-format.js';
import { fileName, readManifest, type LevelManifest } from './level-manifest.js';

/** What LevelDB must hold once it has replayed its logs. */
export interface ExpectedReplay {
  readonly lastSequence: number;
  /** The logs that have writes, oldest first. There are several after a crash while LevelDB wrote a table. */
  readonly logs: readonly Uint8Array[];
}

/** Reads the logs in `folder` that LevelDB will replay, and throws if synced data is corrupt or missing. */
export async function checkLogs(folder: string, manifest: LevelManifest): Promise<ExpectedReplay> {
  const numbers = (await readdir(folder)).flatMap((name) => logNumberOf(name) ?? []);
  const logs: Uint8Array[] = [];
  let last: number | undefined;
  for (const number of numbers.filter((one) => one >= manifest.logNumber).sort((a, b) => a - b)) {
    const file = fileName(number, 'log');
    const log = await readFile(join(folder, file));
    const at = findMidLogCorruption(log);
    if (at !== undefined) throw new Error(`corruption: ${file} is damaged at byte ${at}, before intact writes`);
    const sequences = logSequenceRange(log);
    if (sequences === undefined) continue;
    // LevelDB's logs must have no gap. The write-ahead log can restore writes that are missing at their end, but not in
    // the middle.
    const follows = last === undefined ? sequences.first <= manifest.lastSequence + 1 : sequences.first === last + 1;
    if (!follows || !numbers.includes(manifest.logNumber))
      throw new Error(`corruption: the log before ${file} is missing or truncated`);
    last = sequences.last;
    logs.push(log);
  }
  return { lastSequence: Math.max(manifest.lastSequence, last ?? 0), logs };
}

/**
 * Throws unless the opened database holds every write of its logs. After a read error, LevelDB skips the rest of that
 * log and deletes it. The sequence number reveals that for the newest log, and the values reveal it for an older one.
 */
export async function checkReplay(
  folder: string,
  { lastSequence, logs }: ExpectedReplay,
  valueOf: (key: Buffer) => Uint8Array | undefined,
): Promise<void> {
  const replayed = (await readManifest(folder)).lastSequence;
  if (replayed < lastSequence || (logs.length > 1 && !hasAllLoggedWrites(logs, valueOf)))
    throw Object.assign(new Error('LevelDB could not read one of its log files'), { code: 'EIO' });
}

/** Returns the number of a log file, or undefined for any other file name. */
export function logNumberOf(name: string): number | undefined {
  return /^\d+\.log$/.test(name) ? Number.parseInt(name, 10) : undefined;
}

function hasAllLoggedWrites(logs: readonly Uint8Array[], valueOf: (key: Buffer) => Uint8Array | undefined): boolean {
  // An overwritten value differs too, so only the last change of each key counts.
  const differing = new Set<string>();
  for (const log of logs)
    for (const record of recordsOf(log))
      for (const { key, value } of changesIn(record)) {
        const found = valueOf(key);
        if (found === undefined ? value === undefined : value?.equals(found)) differing.delete(key.toString('latin1'));
        else differing.add(key.toString('latin1'));
      }
  return differing.size === 0;
}
