/**
 * Sends the consensus writes of a key to one replica, so that coordinators do not compete (docs/protocol.md rule 25).
 */
import { countBits, majority, requiredReplicas } from '../../core/level.js';
import * as refusals from '../../core/refusals.js';
import { hasPlaceholderId, hasUnassignedId } from '../../core/register/assigned-id.js';
import type { Micros } from '../../core/register/ballot.js';
import type { MutateRequest } from '../../core/request.js';
import { unreachableOf, type CoordinatorContext } from './coordinator-context.js';
import { ForwardedWrite, type ForwardingNode } from './forwarded-write.js';
import type { PendingRequest } from './pending-request.js';

/** How long a replica gets no forwarded writes after it has failed one. */
const AVOID_MS = 2_000;
/** From this round-trip time, the hop may cost an uncontended write more than it saves. */
const FAR_MS = 20;
/** From this round-trip time, a hop and two rounds use up a client's attempt timeout. */
const TOO_SLOW_MS = 300;
/** A key counts as contended for this long after another process has written it. */
const CONTENDED_MICROS = 1_000_000;

type PendingWrite = PendingRequest<MutateRequest>;

export class WriteRouter implements ForwardingNode {
  readonly #avoidedUntilMs = new Map<string, number>();

  /** @param execute - coordinates a write on this node */
  constructor(
    private readonly context: CoordinatorContext,
    private readonly execute: (pending: PendingWrite) => void,
  ) {}

  /** Forwards a write to a key that this node replicates. Returns false if this node should coordinate it. */
  tryForward(pending: PendingWrite): boolean {
    const target = this.#targetOf(pending);
    if (target !== undefined) new ForwardedWrite(this.context, this, pending, target).start();
    return target !== undefined;
  }

  coordinate(pending: PendingWrite): void {
    const { operation } = pending.request;
    if (!hasPlaceholderId(operation)) this.execute(pending);
    else if (hasUnassignedId(operation) && this.#mayAssignId(pending)) this.#assignId(pending, 0);
    else pending.answer(refusals.tooOld(operation.id.time));
  }

  avoid(replica: string): void {
    this.#avoidedUntilMs.set(replica, this.context.clock.monotonicMs() + AVOID_MS);
  }

  stopAvoiding(replica: string): void {
    this.#avoidedUntilMs.delete(replica);
  }

  #targetOf(pending: PendingWrite): string | undefined {
    const { context } = this;
    const { replicas, level, request, source, startedMs } = pending;
    const { node } = context.self;
    if (replicas[0] === node || source.origin !== 'client' || request.operation.form === 'latency') return undefined;
    // Without a quorum, this node refuses or degrades the write itself.
    const reachable = replicas.length - countBits(unreachableOf(context, replicas));
    if (reachable < Math.max(majority(replicas.length), requiredReplicas(level, replicas.length))) return undefined;
    const target = replicas.find((id) => id === node || this.#isUsable(id, startedMs))!;
    if (target === node || !context.links.supports(target, 'writeForwarding')) return undefined;
    const isWorthwhile = request.name !== null || this.#isQuick(target) || this.#isContended(request, target);
    return isWorthwhile ? target : undefined;
  }

  /** Whether the replica is near, and is not warming up after a restart. */
  #isQuick(replica: string): boolean {
    const { links } = this.context;
    return links.clocks.baseRoundTripMs(replica) < FAR_MS && !links.isCold(replica);
  }

  #isUsable(replica: string, nowMs: number): boolean {
    const { links } = this.context;
    if (links.clocks.baseRoundTripMs(replica) >= TOO_SLOW_MS) return false;
    return links.reachable(replica) && links.canSend(replica) && nowMs >= (this.#avoidedUntilMs.get(replica) ?? 0);
  }

  /** Whether the key was recently written by another process or through `target`. */
  #isContended({ key, operation }: MutateRequest, target: string): boolean {
    const state = this.context.replica.cachedNewest(key)?.state;
    if (state == null) return false;
    const since = this.context.links.now() - CONTENDED_MICROS;
    if (state.owner?.node === target) return state.window.latest > since;
    const { incarnation } = operation.id;
    return state.window.entries().some(({ opTime, opIncarnation }) => opTime > since && opIncarnation !== incarnation);
  }

  /** A node of an older release may forward the same request twice. */
  #mayAssignId({ source, request }: PendingWrite): boolean {
    if (request.name !== null) return false;
    return source.origin !== 'peer' || this.context.links.supports(source.connection, 'writeForwarding');
  }

  #assignId(pending: PendingWrite, floor: Micros): void {
    const { mint, links, clock } = this.context;
    const { request, key, deadlineMs } = pending;
    const operation = { ...request.operation, id: mint.mint(key, links.now(), floor) };
    const attempt = pending.attempt({ ...request, operation }, (reply) => {
      const newFloor = reply.kind === 'error' && reply.error.code === 'TOO_OLD' ? reply.error.floor : undefined;
      if (newFloor === undefined || clock.monotonicMs() >= deadlineMs) pending.answer(reply);
      else this.#assignId(pending, newFloor);
    });
    this.execute(attempt);
  }
}
