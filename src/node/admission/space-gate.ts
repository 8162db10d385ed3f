/**
 * Refuses a client's write that adds data if too few of its replicas have disk space (docs/protocol.md rule 29). Only
 * the node that receives the write checks it, before any attempt, so the refusal is definite.
 */
import { REPLACEMENT_BYTES_MAX } from '../../core/storage/disk-space.js';
import { majority, requiredReplicas, type Level } from '../../core/level.js';
import * as refusals from '../../core/requests/refusals.js';
import { isAddition } from '../../core/register/counter.js';
import { payloadBytes, type Mutation } from '../../core/register/operation.js';
import { sameVersion, type Version } from '../../core/register/version.js';
import type { ErrorReply, MutateRequest, Reply } from '../../core/requests/request.js';
import type { Kv } from '../../ports/kv.js';
import type { AdmissionContext } from './context.js';
import type { PendingRequest } from '../requests/pending-request.js';

/**
 * The fraction of the disk's headroom that requests in flight may take. It is small because each byte is written to
 * both the WAL and the store, and several nodes coordinate writes at once.
 */
const IN_FLIGHT_SHARE = 1 / 8;
/** Up to this many bytes in flight never count as a burst. A single SDK client keeps this much in flight. */
const IN_FLIGHT_BYTES_MIN = 5 * 1024 * 1024;

export class SpaceGate {
  /** @param execute - runs an internal request */
  constructor(
    private readonly context: AdmissionContext,
    private readonly execute: Kv['execute'],
  ) {}

  /** Returns true if the write may run now. Otherwise the gate answers it, or passes it to `run` later. */
  admits(pending: PendingRequest<MutateRequest>, run: (pending: PendingRequest) => void): boolean {
    const { mutation } = pending.request.operation;
    if (pending.source.origin !== 'client' || mutation.kind === 'delete') return true;
    const refusal = this.#refusalOf(pending, mutation) ?? this.#burstRefusal(mutation);
    if (refusal === undefined) return true;
    const expected = replacedVersion(pending.request);
    if (expected === undefined) pending.answer(refusal);
    else {
      const { key, timeoutMs } = pending.request;
      this.execute({ kind: 'get', key, level: 'QUORUM', allowStale: false, timeoutMs }, (current) => {
        if (current.kind === 'error') pending.answer(current);
        else if (wouldGrow(current, expected, payloadBytes(mutation))) pending.answer(refusal);
        else run(pending);
      });
    }
    return false;
  }

  #refusalOf({ replicas, level }: PendingRequest, mutation: Mutation): ErrorReply | undefined {
    if (mutation.kind !== 'transaction') return this.#diskFullRefusal(replicas, level);
    for (const { key, write } of mutation.items) {
      if (!isAddition(write) && write?.value == null) continue;
      const refusal = this.#diskFullRefusal(this.context.ring.replicasOf(key), 'QUORUM');
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  /**
   * Returns an error if full disks leave too few usable replicas. Even a write at ONE needs a majority with space,
   * because consistent reads would copy its value to a majority.
   */
  #diskFullRefusal(replicas: readonly string[], level: Level): ErrorReply | undefined {
    const { space, links, self } = this.context;
    if (!replicas.some((id) => space.isFullAt(id))) return undefined;
    const full = replicas.filter((id) => space.isFullAt(id));
    const usable = replicas.filter((id) => !full.includes(id) && (id === self.node || links.reachable(id)));
    const required = Math.max(majority(replicas.length), requiredReplicas(level, replicas.length));
    return usable.length >= required ? undefined : refusals.diskFull(full, required, usable.length);
  }

  /** Keeps a burst from using up a small reserve before the disk counts as full. */
  #burstRefusal(mutation: Mutation): ErrorReply | undefined {
    const { space } = this.context;
    const bytes = this.context.inFlightBytes();
    if (bytes <= IN_FLIGHT_BYTES_MIN || bytes <= IN_FLIGHT_SHARE * space.headroomBytes) return undefined;
    if (payloadBytes(mutation) === 0 || space.isFull) return undefined;
    return refusals.overloaded(`this node has ${bytes} bytes in flight, and little free disk space`);
  }
}

/** Returns the version that a small compare-and-set replaces. Locks are renewed and released with such writes. */
function replacedVersion({ operation: { mutation }, idempotencyKey }: MutateRequest): Version | undefined {
  if (mutation.kind !== 'put' || idempotencyKey !== null || mutation.value.length > REPLACEMENT_BYTES_MAX)
    return undefined;
  return mutation.expect === null || mutation.expect === 'absent' ? undefined : mutation.expect;
}

/**
 * Whether a compare-and-set would enlarge the stored value. False if its condition would fail: such a write adds no
 * data, and must run so that its caller learns of the conflict.
 */
function wouldGrow(current: Reply, expected: Version, bytes: number): boolean {
  if (current.kind !== 'value' || !sameVersion(current.version, expected)) return false;
  return current.value === null || bytes > current.value.length;
}
