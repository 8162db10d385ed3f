/** Checks the operation time of a valid write, and fixes the start of its TTL (docs/protocol.md rule 30). */
import { CLOCK_BOUND_MS } from '../../core/defaults.js';
import { isIdempotencyRecordKey } from '../../core/idempotency/idempotency-record.js';
import type { Level } from '../../core/level.js';
import type { MajorityTime } from '../../core/peers/majority-clock.js';
import {
  followsNewest,
  hasFutureFloor,
  lagOfWrite,
  needsSupportedTime,
  withTtlStart,
} from '../../core/peers/time-rules.js';
import { hasLwwWrites, servesWithoutMajority, type Policy } from '../../core/policy.js';
import { raiseToFloor } from '../../core/register/register.js';
import * as refusals from '../../core/requests/refusals.js';
import type { ErrorReply, MutateRequest } from '../../core/requests/request.js';
import { shortfallOf } from './consensus-reply.js';
import { isCompletion } from './write-backlog.js';
import type { WriteContext } from './context.js';
import { reachesMajority } from '../requests/key-replicas.js';
import type { RequestSource } from '../requests/request-check.js';

interface WriteTerms {
  readonly source: RequestSource;
  /** How long the write has waited at this node. */
  readonly waitedMs: number;
  readonly level: Level;
  readonly policy: Policy;
}

/** Calls `done` with the request to run, or with its refusal. */
export function checkWriteTime(
  context: WriteContext,
  request: MutateRequest,
  terms: WriteTerms,
  done: (checked: MutateRequest | ErrorReply) => void,
): void {
  const { self, links, ring, replica } = context;
  const { key, operation } = request;
  const { id, form } = operation;
  const time = links.clocks.read();
  const { now, latest } = time;
  // The TTL of an asynchronous write started when it was acknowledged.
  const isLate = isCompletion(request, terms.source) && (terms.source.origin === 'self' || !hasLwwWrites(terms.policy));
  const dated = isLate ? request : withTtlStart(request, time, terms.waitedMs);
  if (terms.source.origin === 'self') return done(dated);
  const refusal = lateRefusalOf(self.node, request, terms, time);
  const ahead = id.time - (latest ?? now);
  if (refusal !== undefined) return done(orNoMajority(context, request, terms, refusal));
  if (ahead <= CLOCK_BOUND_MS * 1_000) return done(dated);
  const refuse = (): void =>
    done(orNoMajority(context, request, terms, refusals.clockSkew(id.node, { replica: self.node, ahead })));
  if (form !== 'consensus') return refuse();
  // Only a replica knows the key's floor. It checks the write after this node has forwarded it.
  if (!ring.replicasOf(key).includes(self.node)) return done(dated);
  replica.newest(key, (record) => {
    if (hasFutureFloor(raiseToFloor(record, replica.floor), latest ?? now) && followsNewest(id.time, record))
      done(dated);
    else refuse();
  });
}

function lateRefusalOf(
  node: string,
  request: MutateRequest,
  { source, policy }: WriteTerms,
  time: MajorityTime,
): ErrorReply | undefined {
  // The node that writes an idempotency record has checked the time for the write that the record belongs to.
  if (isIdempotencyRecordKey(request.key)) return undefined;
  if (time.latest === undefined && needsSupportedTime(request, policy)) return refusals.unconfirmedClock(node);
  // The node that forwards a write has checked its age.
  const lag = lagOfWrite(request, time, source.origin === 'client' && source.keepsOperationIds !== true);
  return lag === undefined ? undefined : refusals.slowClock(node, lag);
}

/** A write that also lacks the majority that it needs gets that error, which tells the client to use another node. */
function orNoMajority(
  context: WriteContext,
  request: MutateRequest,
  { level, policy }: WriteTerms,
  refusal: ErrorReply,
): ErrorReply {
  const replicas = context.ring.replicasOf(request.key);
  const isDecided = request.operation.form === 'consensus';
  if (reachesMajority(context, replicas) || (!isDecided && servesWithoutMajority(policy))) return refusal;
  return refusals.noMajority(policy, request, shortfallOf(context, { replicas, level }, 0));
}
