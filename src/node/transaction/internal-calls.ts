/** The reads and writes of single keys that a transaction is made of. They all need a majority. */
import { exponentialBackoffMs } from '../../core/util/backoff.js';
import * as refusals from '../../core/requests/refusals.js';
import type { Ballot, Micros } from '../../core/register/ballot.js';
import type { Operation } from '../../core/register/operation.js';
import type { ErrorReply, GetRequest, Reply, ValueReply } from '../../core/requests/request.js';
import type { Lock, Release } from '../../core/register/intent.js';
import type { Kv } from '../../ports/kv.js';
import { executeInternalWrite, internalWriteRequest } from '../requests/internal-write.js';
import type { TransactionContext } from './context.js';

const BACKOFF_MIN_MS = 5;
const BACKOFF_MAX_MS = 100;
/** Releases are never looked up, so their IDs need only differ from those of other operations. */
const RELEASE_INCARNATION = '0'.repeat(16);

export class InternalCalls {
  constructor(
    private readonly context: TransactionContext,
    private readonly execute: Kv['execute'],
  ) {}

  /** Returns an operation id that is unique for the key. */
  newId(key: string): Ballot {
    return this.context.mint.mint(key, this.context.links.now());
  }

  get(key: string, deadlineMs: number, done: (reply: ValueReply | ErrorReply) => void): void {
    const timeoutMs = this.timeLeft(deadlineMs);
    this.#read({ kind: 'get', key, level: 'QUORUM', allowStale: false, timeoutMs }, done);
  }

  /** Reads by rule T14. The reply omits the value of the expected version. */
  validate(
    { key, expect }: Pick<Lock, 'expect'> & { readonly key: string },
    waits: boolean,
    deadlineMs: number,
    done: (reply: ValueReply | ErrorReply) => void,
  ): void {
    const known = expect === null || expect === 'absent' ? undefined : expect;
    const validation = waits ? 'wait' : 'no-wait';
    const timeoutMs = this.timeLeft(deadlineMs);
    this.#read({ kind: 'get', key, level: 'QUORUM', allowStale: false, known, validation, timeoutMs }, done);
  }

  #read(request: GetRequest, done: (reply: ValueReply | ErrorReply) => void): void {
    this.execute(request, (reply) => {
      if (reply.kind !== 'value') return done(reply as ErrorReply);
      const { degraded, level, required, acks, missing } = reply.receipt;
      done(degraded ? refusals.unavailable({ level, required, received: acks, missing }) : reply);
    });
  }

  write(key: string, operation: Operation, deadlineMs: number, done: (reply: Reply) => void): void {
    this.execute(internalWriteRequest(key, operation, this.timeLeft(deadlineMs)), done);
  }

  /** Like {@link write}, but replaces an operation ID that is too old. No attempt with that ID may be unresolved. */
  writeNew(key: string, operation: Operation, deadlineMs: number, done: (reply: Reply, used: Operation) => void): void {
    const write = { key, operation, mutation: operation.mutation, timeoutMs: this.timeLeft(deadlineMs) };
    executeInternalWrite(this.context, this.execute, write, done);
  }

  lock(key: string, mutation: Lock, deadlineMs: number, done: (reply: Reply) => void): void {
    this.write(key, { id: this.newId(key), form: 'consensus', mutation, fingerprint: 0 }, deadlineMs, done);
  }

  /** @param committedAt - the release supersedes the writes at ONE up to this time (rule 33b) */
  release(key: string, mutation: Release, committedAt: Micros, deadlineMs: number, done: (reply: Reply) => void): void {
    const time = Math.floor(Math.min(committedAt, this.context.links.now()));
    const id = { time, node: this.context.self.node, incarnation: RELEASE_INCARNATION, sub: 0 };
    this.write(key, { id, form: 'consensus', mutation, fingerprint: 0 }, deadlineMs, done);
  }

  /** Calls `run` after a random delay that grows with the number of failures. */
  backOff(failures: number, run: () => void): void {
    const { clock, random } = this.context;
    clock.setTimer(exponentialBackoffMs(failures, BACKOFF_MIN_MS, BACKOFF_MAX_MS) * random.unit(), run);
  }

  timeLeft(deadlineMs: number): number {
    return Math.max(0, deadlineMs - this.context.clock.monotonicMs());
  }
}
