/** Builds the reply to a read from a replica record. */
import type { Micros } from '../register/ballot.js';
import type { ReplicaRecord } from '../register/register.js';
import type { State } from '../register/state.js';
import { NO_VERSION, sameVersion } from '../register/version.js';
import type { ReceiptShape } from '../receipt.js';
import type { GetRequest, ValueReply } from './request.js';
import { satisfiesSession } from '../session/seen-state.js';

/** A record that is durable locally or was confirmed by a quorum. */
interface RecordRead extends Pick<ReplicaRecord, 'accepted' | 'state'> {
  /** Whether the value has expired on this node's clock. */
  readonly expired: boolean;
}

function stateIfRequested(includesState: true | undefined, state: State | null): State | undefined {
  return includesState === true ? (state ?? undefined) : undefined;
}

function expiryOfValue(value: Uint8Array | null, state: State | null): Micros | undefined {
  return value === null || state!.expiresAt === 0 ? undefined : state!.expiresAt;
}

/** Omits the value if the caller has this version, and sets `behind` if the caller's session has seen a newer one. */
export function valueReply(
  { known, after, includesState }: GetRequest,
  { accepted, state, expired }: RecordRead,
  receipt: ReceiptShape,
  serverMicros: number,
): ValueReply {
  const value = expired ? null : (state?.value ?? null);
  const version = expired ? NO_VERSION : (state?.version ?? NO_VERSION);
  const isKnown = known !== undefined && version !== NO_VERSION && sameVersion(version, known);
  return {
    kind: 'value',
    value: isKnown ? null : value,
    encoding: isKnown || value === null ? 'bytes' : state!.encoding,
    version,
    accepted,
    unchanged: isKnown ? (value === null ? 'absent' : 'found') : undefined,
    behind: after !== undefined && !satisfiesSession({ accepted, state }, after) ? true : undefined,
    expiresAt: expiryOfValue(value, state),
    state: stateIfRequested(includesState, state),
    receipt,
    serverMicros,
  };
}
