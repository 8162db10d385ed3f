/** Records whose content a disk has lost, and of which only the header is known (docs/protocol.md rule 28). */
import { OpWindow } from './op-window.js';
import type { Operation } from './operation.js';
import { applyOwnerWrite, type OwnerWriteContext } from './owner-path.js';
import type { ReplicaRecord } from './register.js';
import { State } from './state.js';

const NO_BYTES = new Uint8Array(0);

/** A replica's reply to a peer's prepare or read that would need the lost content (rule 28a). */
export const DAMAGED_RECORD_REPLY = Object.freeze({ kind: 'refused', code: 'UNAVAILABLE' } as const);

export function isDamaged(record: Pick<ReplicaRecord, 'state'> | undefined): boolean {
  return record?.state?.isDamaged === true;
}

/** Returns the record without its value, pending value and operation window: all that remains if those are damaged. */
export function headerOf({ promised, accepted, state, maxOpTime }: ReplicaRecord): ReplicaRecord {
  return { promised, accepted, state: state && withoutContent(state, state.opTimeMax, true), maxOpTime };
}

/**
 * Replays a logged owner write on a damaged record (rule 28b). The replica acknowledged that write, so its ballot must
 * advance although the new state cannot be computed. No condition depends on the lost content: the write was not a
 * duplicate, and increments, also those of locks, are not logged as operations.
 */
export function replayOnDamaged(
  record: ReplicaRecord,
  operation: Operation,
  context: OwnerWriteContext,
): ReplicaRecord | undefined {
  const before = record.state!;
  const after = applyOwnerWrite({ ...record, state: withoutContent(before, 0, false) }, operation, context)?.record;
  return (
    after && { ...after, state: withoutContent(after.state, Math.max(before.opTimeMax, after.state.opTimeMax), true) }
  );
}

/** Whether the record that replaces a damaged one has an older value, so that the damaged value is lost. */
export function revertsValue(damaged: ReplicaRecord, { state }: ReplicaRecord): boolean {
  if (state === null) return false;
  const [lost, kept] = [damaged.state!.version, state.version];
  return (kept.time - lost.time || kept.sub - lost.sub || kept.index - lost.index) < 0;
}

function withoutContent(state: State, windowFloor: number, damaged: boolean): State {
  const { version, encoding, expiresAt, owner, blind, lww, intent } = state;
  return new State({
    version,
    value: state.hasValue ? NO_BYTES : null,
    encoding,
    expiresAt,
    owner,
    blind,
    lww,
    window: OpWindow.EMPTY,
    windowFloor,
    intent: intent?.write?.value == null ? intent : { ...intent, write: { ...intent.write, value: NO_BYTES } },
    isDamaged: damaged,
  });
}
