/** Builds the reply and receipt for a write that went through consensus. */
import type { Ballot } from '../../core/register/ballot.js';
import { countBits, majority, replicasInMask, requiredReplicas } from '../../core/level.js';
import type { DecidedOutcome } from '../../core/register/mutation.js';
import { lwwGuarantee, type Guarantee, type ReceiptShape } from '../../core/receipt.js';
import { withCounter, type MutateReply, type MutateRequest, type Reply } from '../../core/requests/request.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { conditionFailed, type ObservedKeyState, type ReplicaShortfall } from '../../core/requests/refusals.js';
import { unreachableMaskOf } from '../requests/key-replicas.js';
import { serverMicros } from '../requests/server-time.js';
import type { WriteContext } from './context.js';
import { readsState } from '../../core/register/operation.js';
import type { State } from '../../core/register/state.js';
import type { RecordedOutcome } from '../../core/idempotency/idempotency-record.js';

/** Replication status of a committed write. Replica sets are bitmasks in ring order. */
interface ReplicationStatus {
  /** Bitmask of the replicas that accepted exactly this write. */
  readonly accepted: number;
  /** Bitmask of the replicas that have this write or a later one. */
  readonly acknowledged: number;
  readonly rounds: number;
  readonly degraded: boolean;
}

export function receiptOf(
  { shapes }: WriteContext,
  pending: PendingRequest<MutateRequest>,
  { afterLww, replayed, superseded }: Pick<DecidedOutcome, 'afterLww' | 'replayed' | 'superseded'>,
  { accepted, acknowledged, rounds, degraded }: ReplicationStatus,
): ReceiptShape {
  const { operation, idempotencyKey } = pending.request;
  const { level, replicas } = pending;
  // A last-writer-wins write, or a write that follows one, is not linearizable even if it went through consensus
  // (docs/protocol.md rules 11, 12 and 33).
  let guarantee: Guarantee = afterLww ? 'quorum' : 'linearizable';
  if (operation.form === 'lww') guarantee = lwwGuarantee(requiredReplicas(level, replicas.length), replicas.length);
  return pending.receipt(shapes, {
    guarantee,
    answered: acknowledged,
    durableCopies: superseded === true ? 0 : countBits(accepted),
    rounds,
    degraded: degraded && shapes.mayDegrade,
    replayed,
    superseded,
    afterLatencyWrite: afterLww,
    decided: readsState(operation.mutation) || idempotencyKey !== null,
  });
}

/** Builds the result of a write: the version that it created or, if its condition failed, the version it found. */
export function buildWriteReply(
  { clock }: WriteContext,
  { startedMs, request: { operation } }: PendingRequest<MutateRequest>,
  { version, existed, counter, replayed }: DecidedOutcome,
  { ballot: accepted, state }: { readonly ballot: Ballot; readonly state: State },
  receipt: ReceiptShape,
): MutateReply & ObservedKeyState {
  const micros = serverMicros(clock, startedMs);
  if (operation.retention !== undefined && !replayed && state.retained?.has(operation.id) === true)
    return withCounter(
      { kind: 'mutated', version, accepted, existed, receipt, serverMicros: micros, isRetained: true },
      counter,
    );
  return withCounter({ kind: 'mutated', version, accepted, existed, receipt, serverMicros: micros }, counter);
}

/** Builds the reply to a repeated write from its idempotency record. */
export function recordedReply(
  context: Pick<WriteContext, 'self' | 'links' | 'clock' | 'shapes'>,
  pending: PendingRequest,
  { applied, existed, version, accepted, guarantee, counter }: RecordedOutcome,
): Reply {
  const { replicas, startedMs } = pending;
  pending.unreachable = unreachableMaskOf(context, replicas);
  const receipt = pending.receipt(context.shapes, {
    guarantee,
    answered: 0,
    durableCopies: majority(replicas.length),
    rounds: 1,
    replayed: true,
    decided: true,
  });
  const micros = serverMicros(context.clock, startedMs);
  if (!applied)
    return withCounter(
      conditionFailed({ version, existed: existed === true, receipt, accepted, serverMicros: micros }),
      counter,
    );
  return withCounter({ kind: 'mutated', version, accepted, existed, receipt, serverMicros: micros }, counter);
}

/** Describes the missing replicas for an error. `acknowledged` is a bitmask in ring order, or 0 if unknown. */
export function shortfallOf(
  context: Pick<WriteContext, 'self' | 'links'>,
  { replicas, level }: Pick<PendingRequest, 'replicas' | 'level'>,
  acknowledged: number,
): ReplicaShortfall {
  const required = requiredReplicas(level, replicas.length);
  const missing = replicasInMask(replicas, acknowledged === 0 ? unreachableMaskOf(context, replicas) : ~acknowledged);
  return { level, required, received: replicas.length - missing.length, missing };
}
