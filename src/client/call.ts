/** One call of the SDK and the attempts it is made of. */
import type { Micros } from '../core/register/ballot.js';
import type { FulcrumError } from '../core/errors.js';
import type { Level } from '../core/level.js';
import type { Policy } from '../core/policy.js';
import type { Reply, Request } from '../core/request.js';
import type { PipeRequest } from '../ports/pipe.js';
import type { ClusterClock } from './cluster-clock.js';
import { Waiting } from './deadlines.js';
import type { CircuitBreaker, Lease } from './resilience/circuit-breaker.js';
import type { CallObserver } from './telemetry.js';
import type { LoadScore } from './resilience/load-score.js';

/**
 * `new`: not started. `throttled`: the client's own limit. `inLine`: too many calls are under way. `refused`: so many that
 * its caller is about to be told. `asked`: an attempt is out. `pausing`: before the next attempt. `ended`: the caller
 * has its answer.
 */
type Phase = 'new' | 'throttled' | 'inLine' | 'refused' | 'asked' | 'pausing' | 'ended';

/** What carries attempts to one node. */
export interface Carrier {
  readonly name: string;
  readonly ready: boolean;
  /** The node has said nothing for a while. */
  readonly isSilent: boolean;
  /** When it last sent a large value; others may be waiting behind it. */
  readonly largeMs: number;
  readonly breaker: CircuitBreaker;
  readonly load: LoadScore;
  /** Until when the node asked not to be asked again; reads go elsewhere where they can. */
  heldUntilMs: number;
  /** Until when others are asked before it, because it could not reach a majority; -Infinity once it could again. */
  cutOffUntilMs: number;
  send(attempt: Attempt): void;
  /** Nobody waits for this attempt any more. */
  forget(attempt: Attempt): void;
}

/** Calls of one class take about equally long: what counts is the level, and whether something must be written. */
export const CALL_CLASSES = [
  'get ONE',
  'get QUORUM',
  'get ALL',
  'write ONE',
  'write QUORUM',
  'write ALL',
  'list',
] as const;
export type CallClass = (typeof CALL_CLASSES)[number];

/** Bookkeeping of one call in memory, besides its key and value. */
const CALL_BYTES = 512;

export abstract class Call extends Waiting {
  phase: Phase = 'new';
  /** When the call was made, on the monotonic clock. */
  startedMs = 0;
  /** Whom its caller's hook left behind to be told of the outcome. */
  observer: CallObserver | null = null;
  /** Attempts made so far, whether they were sent or not. */
  tries = 0;
  /** Attempts that were sent and not refused definitely: each of them may have acted, or may still act. */
  unresolved = 0;
  last: Attempt | null = null;
  /** Whether it is a later entry of a batch: to its caller it was under way before it began. */
  isSequel = false;
  /** Whether it waited in the client's queue. */
  wasQueued = false;
  /** Calls in flight when this one was admitted, including itself. */
  concurrency = 0;
  /** Second nodes that were asked, or were not because the budget was spent. */
  hedges = 0;
  /** Places in the retry budget that this call holds. */
  extra = 0;
  /** Whether this call may still wait for a place in the retry budget: it may once. */
  isPatient = true;
  /** Why its last attempt failed, while the call pauses before the next one. */
  failure: FulcrumError | null = null;
  /** Whether the retry that it waits for has no place in the budget yet. */
  isOwing = false;
  /** The signal by which its caller may give it up, while `Aborts` listens to it. */
  signal: AbortSignal | null = null;
  /** The place of its class in {@link CALL_CLASSES}. */
  readonly classIndex: number;

  /** Whether the outcome matters to the data. */
  abstract readonly mutates: boolean;
  /** What the call does, as a word: `get`, `put`, `compare-and-set`, … */
  abstract readonly operation: string;
  /** null: it has none. */
  abstract readonly level: Level | null;

  protected constructor(
    readonly key: string,
    /** On the monotonic clock. */
    readonly deadlineMs: number,
    /** The bytes of its key and value. */
    readonly payloadBytes: number,
    /** The one node that can answer; null: any. */
    readonly target: Carrier | null,
    readonly callClass: CallClass,
  ) {
    super();
    this.classIndex = CALL_CLASSES.indexOf(callClass);
  }

  /** Whether the caller gave the operation a name. */
  get isNamed(): boolean {
    return false;
  }

  /** What messages call it: `put of "greeting"`. */
  get title(): string {
    return `${this.operation} of ${JSON.stringify(this.key)}`;
  }

  /** What this call keeps in memory, roughly. */
  get bytes(): number {
    return CALL_BYTES + this.payloadBytes;
  }

  abstract request(timeoutMs: number, nowMs: number, clock: ClusterClock): Request;
  /** Gives the caller its result; false if this reply cannot be the answer to this call. */
  abstract answer(reply: Reply): boolean;
  abstract fail(error: FulcrumError): void;
  /** The operation certainly did not happen: go on as a new one. False: it has no operation. */
  startOver(): boolean {
    return false;
  }

  /** The largest time in a reply that later operations should come after; 0: none. */
  timeIn(_reply: Reply): Micros {
    return 0;
  }

  /** Home replicas, of so many, without which it is certain to be refused. */
  abstract required(replicas: number, policy: Policy): number;
}

/** One try of a call at one node; it stays known until the call has ended, so that a late answer counts too. */
export class Attempt implements PipeRequest {
  /** Chosen when it is sent. */
  id = 0;
  /** On the monotonic clock; 0 until it is sent. */
  sentMs = 0;
  /** What its outcome is reported to; null: that was done, and nothing is expected of this attempt any more. */
  lease: Lease | null = null;
  /** This attempt was sent while another one of the call was out. */
  isHedge = false;

  constructor(
    readonly call: Call,
    readonly carrier: Carrier,
    public request: Request,
    /** How long its node may take before another one is asked, in milliseconds. */
    public patienceMs: number,
    readonly previous: Attempt | null,
  ) {}
}

/** Whether its outcome is still to be reported. */
export function isOut(attempt: Attempt): boolean {
  return attempt.lease !== null;
}

/** Whether an answer may still come that was not given up. */
export function hasOut(call: Call): boolean {
  for (let attempt = call.last; attempt !== null; attempt = attempt.previous) if (isOut(attempt)) return true;
  return false;
}

/** When one of the attempts that are out has had its time. */
export function firstDue(call: Call): number {
  let dueMs = Infinity;
  for (let attempt = call.last; attempt !== null; attempt = attempt.previous) {
    if (isOut(attempt) && attempt.sentMs > 0) dueMs = Math.min(dueMs, attempt.sentMs + attempt.patienceMs);
  }
  return dueMs;
}

/** When the first of the attempts that are out was sent. */
export function oldestOut(call: Call): number {
  let sentMs = Infinity;
  for (let attempt = call.last; attempt !== null; attempt = attempt.previous) {
    if (isOut(attempt) && attempt.sentMs > 0) sentMs = Math.min(sentMs, attempt.sentMs);
  }
  return sentMs;
}

/** Where attempts end up. */
export interface AttemptSink {
  /** The attempt is handed to the pipe now, at `attempt.sentMs`, as one of so many. */
  sent(attempt: Attempt, calls: number): void;
  /** The call's deadline passed before this attempt could be sent, so it was dropped. */
  expired(attempt: Attempt): void;
  replied(attempt: Attempt, reply: Reply): void;
  /** The attempt will not be answered. `sent` false: the node has certainly not seen it. */
  lost(attempt: Attempt, sent: boolean, reason: Error): void;
}
