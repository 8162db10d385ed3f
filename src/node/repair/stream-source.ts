/** Serves the pages of a range stream from the store, in key order. The source keeps no state between pages. */
import { transferBytes, type StreamedRecord } from '../../core/register/replica-catch-up.js';
import type { RepairReply, RepairRequest } from '../../core/repair/repair-message.js';
import type { Ring } from '../../core/ring.js';
import type { Store } from '../../ports/store.js';
import type { MerkleIndex } from './merkle-index.js';

interface StreamSourceDeps {
  readonly ring: Ring;
  readonly store: Pick<Store, 'scan'>;
  readonly trees: MerkleIndex;
}

export function answerStream(
  { ring, store, trees }: StreamSourceDeps,
  { groups, after, limit, bytesMax }: Extract<RepairRequest, { readonly kind: 'stream' }>,
  done: (reply: RepairReply) => void,
): void {
  store.scan(after, Math.max(1, limit), (error, { entries, more }) => {
    if (error !== null) return done({ kind: 'declined', reason: `the store cannot be read: ${error.message}` });
    if (groups.some((group) => trees.forest.tree(group) === undefined))
      return done({ kind: 'declined', reason: 'this node does not store the requested key ranges' });
    const wanted = new Set(groups);
    const records: StreamedRecord[] = [];
    let [bytes, scanned, scannedValues] = [0, 0, 0];
    for (const { key, record } of entries) {
      const { accepted, state, maxOpTime } = record;
      // The copy may be incomplete (rule 18h), so a damaged record is left to the step that settles the keys.
      if (state !== null && !state.isDamaged && wanted.has(ring.arcOf(key).group)) {
        bytes += transferBytes(key, record);
        if (bytes > bytesMax && records.length > 0) break;
        records.push({ key, accepted, state, maxOpTime });
      }
      scanned += 1;
      if (state?.hasValue === true) scannedValues += 1;
    }
    const through = more || scanned < entries.length ? entries[scanned - 1]!.key : null;
    done({ kind: 'records', records, through, scanned, scannedValues, storedValues: trees.keys.count ?? 0 });
  });
}
