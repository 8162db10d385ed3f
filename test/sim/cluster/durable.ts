import type { Ballot } from '../../../src/core/register/ballot.js';
import type { Record } from '../../../src/core/register/register.js';
import type { Note, NoteSpace } from '../../../src/ports/store.js';

/** A read-only view of a node's durable state. */
export interface Durable {
  readonly floor: Ballot;
  synced(key: string): Record | undefined;
  notes(space: NoteSpace, limit: number): readonly Note[];
  /** Every hint ever stored on this disk, including deleted ones. */
  readonly hintsSoFar: readonly Note[];
}
