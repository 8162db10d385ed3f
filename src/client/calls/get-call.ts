/** The call that reads one key. */
import type { Reservation } from '../../core/requests/reservation.js';
import type { Micros } from '../../core/register/ballot.js';
import type { FulcrumError } from '../../core/errors.js';
import type { SeenState } from '../../core/session/seen-state.js';
import { requiredReplicas, type Level } from '../../core/level.js';
import { servesWithoutMajority, type Policy } from '../../core/policy.js';
import type { Reply, Request } from '../../core/requests/request.js';
import type { Version } from '../../core/register/version.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import { Call, type AttemptChannel, type CallClass, type Waiter } from '../call.js';
import { readError } from '../failures.js';
import { toGetResult, type GetResult } from '../results.js';
import { newestTime } from './reply-timestamp.js';

const CALL_CLASS_BY_LEVEL: Readonly<Record<Level, CallClass>> = {
  ONE: 'get ONE',
  QUORUM: 'get QUORUM',
  ALL: 'get ALL',
};

/** The parameters of a read, excluding the key. */
interface ReadParams {
  readonly reservation?: Reservation | undefined;
  readonly level: Level;
  readonly allowStale: boolean | undefined;
  readonly known: Version | undefined;
  /** For a session read, the newest state of the key that the session has seen. */
  readonly after: SeenState | undefined;
  /** The node that must serve the read, or null if any node may. */
  readonly target: AttemptChannel | null;
}

export class GetCall extends Call {
  readonly mutates = false;
  readonly operation = 'get';

  constructor(
    key: string,
    deadlineMs: number,
    private readonly read: ReadParams,
    private readonly codec: ValueCodec,
    private readonly waiter: Waiter<GetResult>,
  ) {
    super(key, deadlineMs, key.length, read.target, CALL_CLASS_BY_LEVEL[read.level]);
  }

  get level(): Level {
    return this.read.level;
  }

  override get waitsAtPrimary(): boolean {
    return this.read.reservation !== undefined;
  }

  request(timeoutMs: number): Request {
    const { level, allowStale = false, known, after, reservation } = this.read;
    return { kind: 'get', key: this.key, level, allowStale, known, after, reservation, timeoutMs };
  }

  answer(reply: Reply): boolean {
    if (reply.kind !== 'value') return false;
    const result = toGetResult(this.key, reply, this.codec);
    if (result instanceof Error) this.waiter.reject(result);
    else this.waiter.resolve(result, reply);
    return true;
  }

  fail(error: FulcrumError): void {
    this.waiter.reject(readError(error, this.read.allowStale));
  }

  override newestTimeIn(reply: Reply): Micros {
    return reply.kind === 'value' ? newestTime(reply) : 0;
  }

  required(replicas: number, policy: Policy): number {
    const { level, allowStale } = this.read;
    return allowStale || servesWithoutMajority(policy) ? 1 : requiredReplicas(level, replicas);
  }
}
