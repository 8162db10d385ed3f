/** Determines the outcome of a write whose reply was lost (docs/protocol.md rules 20 and 21). */
import { idempotencyKeyProblem } from '../../core/idempotency/idempotency-record.js';
import { FulcrumError, quoteCause, type ErrorCode } from '../../core/errors.js';
import { requiredReplicas, type Level } from '../../core/level.js';
import { OUTCOME_LOOKUP, makeOperation } from '../../core/register/operation.js';
import { isHandle, parseHandle, type OperationIdentity } from '../../core/register/operation-id.js';
import type { Receipt } from '../../core/receipt.js';
import type { Micros } from '../../core/register/ballot.js';
import type { Reply, Request } from '../../core/requests/request.js';
import { Call } from '../call.js';
import type { ClusterClock } from '../cluster-clock.js';
import { refuse } from './settings.js';
import { toMutateResult, type MutateResult } from '../results.js';

/**
 * The outcome of a write.
 * - `applied`: the write took effect exactly once.
 * - `notApplied`: the write did not take effect and never will.
 * - `unknown`: the key's history no longer covers the write, or an unreachable replica may still apply it.
 */
export type Fate = 'applied' | 'notApplied' | 'unknown';

export interface Resolution {
  readonly key: string;
  readonly outcome: Fate;
  /** The version that the write created, or undefined unless it was applied. */
  readonly version: string | undefined;
  /** Which replicas answered the lookup and with what guarantee. Undefined if the write's outcome is unknown. */
  readonly receipt: Receipt | undefined;
  /** The explanation of an `unknown` outcome. */
  readonly reason: string | undefined;
}

/** Identifies the write to look up, by its SDK-generated operation ID or by its idempotency key. */
export type WriteRef = { readonly operation: OperationIdentity } | { readonly idempotencyKey: string };

/** Parses an `opId` or an `error.operation` handle. Throws INVALID_ARGUMENT. */
export function parseWriteRef(key: string, operation: unknown): WriteRef {
  if (typeof operation !== 'string') refuse('resolve takes the opId of a write, or the `operation` of its error');
  if (isHandle(operation)) {
    const identity = parseHandle(key, operation);
    if (identity !== undefined) return { operation: identity };
    refuse(
      `the operation does not belong to a write of ${JSON.stringify(key)}: pass the key of the write and the unmodified error.operation`,
    );
  }
  const problem = idempotencyKeyProblem(operation);
  return problem === undefined ? { idempotencyKey: operation } : refuse(problem);
}

/** One lookup of a write's outcome at one consistency level. */
export class ResolveCall extends Call {
  /**
   * Looking up a write's outcome is itself classed as a write, so that read hedging does not send it to a second node.
   */
  readonly mutates = true;
  readonly operation = 'resolve';

  constructor(
    key: string,
    deadlineMs: number,
    private readonly writeRef: WriteRef,
    readonly level: Level,
    private readonly waiter: { resolve(found: MutateResult | FulcrumError): void; reject(error: FulcrumError): void },
  ) {
    super(key, deadlineMs, key.length, null, level === 'ALL' ? 'write ALL' : 'write QUORUM');
    this.traffic = 'outcome';
  }

  /** Always true, because looking up a write's outcome is safe to repeat, like a write with an idempotency key. */
  override get isSafeToRepeat(): boolean {
    return true;
  }

  override get title(): string {
    return `resolve of a write of ${JSON.stringify(this.key)}`;
  }

  request(timeoutMs: number, nowMs: number, clock: ClusterClock): Request {
    const [id, idempotencyKey] =
      'idempotencyKey' in this.writeRef
        ? [clock.mint(nowMs), this.writeRef.idempotencyKey]
        : [this.writeRef.operation.id, null];
    const operation = makeOperation(id, 'consensus', OUTCOME_LOOKUP);
    return { kind: 'mutate', key: this.key, level: this.level, operation, idempotencyKey, timeoutMs };
  }

  answer(reply: Reply): boolean {
    if (reply.kind !== 'mutated') return false;
    this.waiter.resolve(toMutateResult(this.key, reply));
    return true;
  }

  /**
   * Delivers an error that describes the original write's outcome as a result. Rejects if the lookup request itself
   * failed.
   */
  fail(error: FulcrumError): void {
    const reported = error.code === 'OUTCOME_UNKNOWN' && error.cause instanceof FulcrumError ? error.cause : error;
    if (describesWriteOutcome(reported)) this.waiter.resolve(reported);
    else this.waiter.reject(reported);
  }

  override newestTimeIn(reply: Reply): Micros {
    return reply.kind === 'mutated' ? reply.accepted.time : 0;
  }

  required(replicas: number): number {
    return requiredReplicas(this.level, replicas);
  }
}

const OUTCOME_CODES: readonly ErrorCode[] = ['CONDITION_FAILED', 'TOO_OLD', 'OUTCOME_UNKNOWN'];

function describesWriteOutcome({ code }: FulcrumError): boolean {
  return OUTCOME_CODES.includes(code);
}

export interface ResolveDeps {
  /** Looks the write up once. Rejects if the lookup itself fails. */
  lookUp(writeRef: WriteRef, level: Level): Promise<MutateResult | FulcrumError>;
  /** The number of replicas of the key. */
  readonly replicas: number;
}

export async function resolve(key: string, writeRef: WriteRef, deps: ResolveDeps): Promise<Resolution> {
  const first = await deps.lookUp(writeRef, 'QUORUM');
  if (!(first instanceof FulcrumError)) {
    return { key, outcome: 'applied', version: first.version, receipt: first.receipt, reason: undefined };
  }
  if (first.code !== 'CONDITION_FAILED') return unknownResolution(key, quoteCause(first));
  const isLww = 'operation' in writeRef && writeRef.operation.form !== 'consensus';
  if (!isLww) return { key, outcome: 'notApplied', version: undefined, receipt: first.receipt, reason: undefined };
  return resolveOnAllReplicas(key, writeRef, deps);
}

/**
 * Resolves a last-writer-wins write that the majority does not have. Any single replica can apply such a write, so it
 * is `notApplied` only after every replica has stored a newer state.
 */
async function resolveOnAllReplicas(key: string, writeRef: WriteRef, deps: ResolveDeps): Promise<Resolution> {
  const reason =
    'a majority does not have the write, but a replica that did not answer may have applied it or may still apply it. ' +
    'Call resolve again when that replica is reachable';
  const last = await deps.lookUp(writeRef, 'ALL').catch((error: unknown) => {
    if (error instanceof FulcrumError && error.code !== 'ABORTED') return undefined;
    throw error;
  });
  const receipt = last instanceof FulcrumError && last.code === 'CONDITION_FAILED' ? last.receipt : undefined;
  if (receipt === undefined || receipt.acks < deps.replicas) return unknownResolution(key, reason);
  return { key, outcome: 'notApplied', version: undefined, receipt, reason: undefined };
}

function unknownResolution(key: string, reason: string): Resolution {
  return { key, outcome: 'unknown', version: undefined, receipt: undefined, reason };
}
