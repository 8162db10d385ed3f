/**
 * Detects the loss of copied pages, which the write-ahead log (WAL) cannot replay. A page is stored together with its
 * WAL position, and the next WAL entry repeats that position (docs/protocol.md rule 18k).
 */
import type { MetadataChange, Store } from '../../ports/store.js';
import type { LoggedBatch } from './batch-codec.js';

/** Both names sort after "checkpoint", because recovery takes the first `log` entry as the checkpoint. */
export const STORED_COPY_ENTRY_NAME = 'copy-stored';
const EXPECTED_COPY_ENTRY_NAME = 'copy-expected';

export function storedCopyEntry(position: number): MetadataChange {
  return { space: 'log', name: STORED_COPY_ENTRY_NAME, bytes: new TextEncoder().encode(String(position)) };
}

export function expectedCopyEntry(position: number): MetadataChange {
  return { ...storedCopyEntry(position), name: EXPECTED_COPY_ENTRY_NAME };
}

/** Passes an error unless the backing store has every page that the WAL's entries expect. */
export function verifyCopiedPages(
  store: Store,
  batches: readonly LoggedBatch[],
  done: (error: Error | null) => void,
): void {
  const isExpectation = ({ space, name }: MetadataChange): boolean =>
    space === 'log' && name === EXPECTED_COPY_ENTRY_NAME;
  const expected = batches.flatMap(({ metadata }) => metadata.filter(isExpectation)).at(-1);
  if (expected === undefined) return done(null);
  store.metadata('log', STORED_COPY_ENTRY_NAME, '', 1, (error, [stored]) => {
    if (
      error !== null ||
      (stored !== undefined && decodeWalPosition(stored.bytes) >= decodeWalPosition(expected.bytes!))
    )
      done(error);
    else done(new Error('corruption: the store has lost records that were copied from another node'));
  });
}

function decodeWalPosition(bytes: Uint8Array): number {
  return Number(new TextDecoder().decode(bytes));
}
