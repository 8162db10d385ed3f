/** Serves the pages of a range stream from the store, in key order. The source keeps no state between pages. */
import { transferBytes, type StreamedRecord } from '../../core/register/replica-catch-up.js';
import type { RepairReply, RepairRequest } from '../../core/repair/repair-message.js';
import type { Ring } from '../../core/placement/ring.js';
import { keyAfter } from '../../core/scan/key-range.js';
import type { Store } from '../../ports/store.js';
import type { MerkleIndex } from './merkle-index.js';

interface StreamSourceDeps {
  readonly ring: Ring;
  readonly store: Pick<Store, 'headers'>;
  readonly trees: MerkleIndex;
}

/**
 * The factor by which a page may exceed its size limit. The store also returns the record that crosses the limit, and
 * sending that record saves reading it again for the next page.
 */
const PAGE_TOLERANCE = 1.25;

export function answerStream(
  { ring, store, trees }: StreamSourceDeps,
  { groups, after, limit, bytesMax }: Extract<RepairRequest, { readonly kind: 'stream' }>,
  done: (reply: RepairReply) => void,
): void {
  const wanted = new Set(groups);
  const range = { from: after === '' ? '' : keyAfter(after), to: '', reverse: false };
  const selects = (key: string): boolean => wanted.has(ring.arcOf(key).group);
  store.headers(range, { limit: Math.max(1, limit), bytesMax, selects }, (error, page) => {
    if (error !== null) return done({ kind: 'declined', reason: `the store cannot be read: ${error.message}` });
    if (groups.some((group) => trees.forest.tree(group) === undefined))
      return done({ kind: 'declined', reason: 'this node does not store the requested key ranges' });
    const { entries } = page;
    const records: StreamedRecord[] = [];
    let [bytes, scanned, scannedValues] = [0, 0, 0];
    for (const { key, header, record } of entries) {
      // The copy may be incomplete (rule 18h), so a damaged record is left to the step that settles the keys.
      if (record?.state?.isDamaged === false) {
        const { accepted, state, maxOpTime } = record;
        bytes += transferBytes(key, record);
        if (bytes > PAGE_TOLERANCE * bytesMax && records.length > 0) break;
        records.push({ key, accepted, state, maxOpTime });
      }
      scanned += 1;
      if (header.state?.hasValue === true) scannedValues += 1;
    }
    const through = scanned < entries.length ? entries[scanned - 1]!.key : page.through;
    done({ kind: 'records', records, through, scanned, scannedValues, storedValues: trees.keys.count ?? 0 });
  });
}
