/**
 * Reads every intact entry of a damaged write-ahead log (WAL), and finds out whether entries are missing at its end.
 */
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { entriesIn, ENTRY_HEAD_BYTES, isTorn, type LogEntry } from '../../core/log/entry.js';
import { incarnationAt, readUint32 } from '../../core/register/packed-numbers.js';
import { numberedFiles, readDamagedFile } from './damaged-file.js';

const ENTRY_LENGTH_OFFSET = 12;

export interface WalSurvey {
  readonly segments: number;
  /** In the order of their positions. Reused segments also hold entries from before the checkpoint. */
  readonly entries: readonly LogEntry[];
  /** Whether entries may have followed the last readable one. */
  readonly isEndDamaged: boolean;
}

const checksum = (bytes: Uint8Array): number => crc32(bytes);

/** `knownId` is the WAL id in the store's checkpoint, if that is readable. The WAL's size limit bounds the memory. */
export async function surveyWal(folder: string, knownId: string | undefined): Promise<WalSurvey> {
  const segments: Uint8Array[] = [];
  let hasBadPages = false;
  for (const name of await numberedFiles(folder, /^\d+\.log$/)) {
    const file = await readDamagedFile(join(folder, name));
    segments.push(new Uint8Array(file.bytes.buffer, file.bytes.byteOffset, file.bytes.length));
    hasBadPages ||= file.hasBadPages;
  }
  const id = knownId ?? inferWalId(segments);
  const found = segments.map((bytes) => entriesIn(bytes, id, checksum));
  const entries = found.flat().sort((a, b) => a.position - b.position);
  const last = entries.at(-1);
  const next = (last?.position ?? 0) + 1;
  // The next entry would follow the last one, or start another segment.
  const isEndDamaged = segments.some((bytes, index) =>
    isTorn(bytes, last !== undefined && found[index]!.includes(last) ? last.end : 0, id, next, checksum),
  );
  return { segments: segments.length, entries, isEndDamaged: isEndDamaged || hasBadPages };
}

/**
 * Infers the WAL's ID. Checksums do not cover the ID, so any one copy may be corrupt. Of the IDs in each segment's
 * first two entries, returns the one that matches the most entries.
 */
function inferWalId(segments: readonly Uint8Array[]): string {
  const ids = segments.flatMap((bytes) =>
    (bytes.length < ENTRY_HEAD_BYTES ? [] : [0, readUint32(bytes, ENTRY_LENGTH_OFFSET)])
      .filter((at) => at + ENTRY_HEAD_BYTES <= bytes.length && readUint32(bytes, at + ENTRY_LENGTH_OFFSET) > 0)
      .map((at) => incarnationAt(bytes, at)),
  );
  const counted = [...new Set(ids)].map((id) => ({
    id,
    entries: segments.reduce((sum, bytes) => sum + entriesIn(bytes, id, checksum).length, 0),
  }));
  return counted.sort((a, b) => b.entries - a.entries)[0]?.id ?? 'f'.repeat(16);
}
