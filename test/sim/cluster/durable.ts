import type { Ballot } from '../../../src/core/register/ballot.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import type { MetadataEntry, MetadataSpace } from '../../../src/ports/store.js';

/** A read-only view of a node's durable state. */
export interface Durable {
  readonly floor: Ballot;
  synced(key: string): ReplicaRecord | undefined;
  metadata(space: MetadataSpace, limit: number): readonly MetadataEntry[];
  /** Every hinted-handoff write ever stored on this disk, including deleted ones. */
  readonly hintsSoFar: readonly MetadataEntry[];
}
