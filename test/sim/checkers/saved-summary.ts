/** Checks the record summary that a node recovers at startup against one rebuilt from its durable records. */
import { isDeepStrictEqual } from 'node:util';
import { isReservedKey } from '../../../src/core/idempotency/idempotency-record.js';
import { isAheadOfAcceptedState } from '../../../src/core/register/replica-catch-up.js';
import { MerkleForest } from '../../../src/core/repair/merkle-forest.js';
import { SummaryCodec } from '../../../src/core/repair/record-summary.js';
import { isArcStoredOn, type Ring } from '../../../src/core/placement/ring.js';
import type { Store } from '../../../src/ports/store.js';
import type { SimDisk } from '../cluster/sim-disk.js';
import { Violation } from './violation.js';

/** Leaves the recovered summary in the store, for the node to take. */
export function checkSavedSummary(store: Store, disk: SimDisk, ringOf: () => Ring): void {
  const parts = store.summary!.takeRecovered();
  if (parts.length === 0) return;
  store.summary!.takeRecovered = () => parts;
  const ring = ringOf();
  const [saved, rebuilt] = [new MerkleForest(disk.node), new MerkleForest(disk.node)];
  for (const forest of [saved, rebuilt]) forest.setArcs(ring.arcs);
  const restored = new SummaryCodec(saved, ring).restore(parts);
  if (restored === undefined) return;
  const expect = (isEqual: boolean, what: string): void => {
    if (!isEqual) throw new Violation('the saved summary matches the records', `${disk.node}: ${what}`);
  };
  let keys = 0;
  for (const key of disk.keys) {
    const [record, arc] = [disk.synced(key)!, ring.arcOf(key)];
    rebuilt.scanned(key, arc, record.accepted);
    if (record.state?.hasValue === true && !isReservedKey(key)) keys += 1;
    expect(restored.ahead.has(key) === isAheadOfAcceptedState(record), `whether ${key} is ahead`);
    if (record.state !== null) expect(restored.hasForeign || isArcStoredOn(arc, disk.node), `the foreign key ${key}`);
  }
  expect(restored.keys === keys, `${restored.keys} keys instead of ${keys}`);
  for (const group of rebuilt.groupsOf(() => true))
    expect(
      isDeepStrictEqual(saved.tree(group)!.children(0, [0]), rebuilt.tree(group)!.children(0, [0])),
      `the tree of ${group}`,
    );
}
