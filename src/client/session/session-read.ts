/**
 * A monotonic read within a session. It starts as an ordinary read. If the reply is older than the state that the
 * session has seen, it polls all replicas until one catches up or the deadline passes.
 */
import { exponentialBackoffMs } from '../../core/util/backoff.js';
import { isNoBallot } from '../../core/register/ballot.js';
import { FulcrumError } from '../../core/errors.js';
import type { Reply, ValueReply } from '../../core/requests/request.js';
import type { SeenKeyState } from '../../core/session/session-token.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Random } from '../../ports/random.js';
import { signalOf } from '../calls/settings.js';
import { captureOptions } from '../calls/copy-arguments.js';
import { GET_OPTION_NAMES, type GetOptions } from '../calls/options.js';
import type { AttemptChannel, Waiter } from '../call.js';
import type { Dispatch } from '../calls/dispatch.js';
import type { Engine } from '../calls/engine.js';
import type { GetResult } from '../results.js';
import { isAtLeastAsNew } from './seen-versions.js';

/** The bounds of the exponential backoff, with full jitter, between polls of one replica. */
const PAUSE_MIN_MS = 4;
const PAUSE_MAX_MS = 128;

export interface SessionReadDeps {
  readonly dispatch: Dispatch;
  readonly clock: Clock;
  readonly random: Random;
  readonly engine: Engine;
}

/** The result of the latest poll of one replica. */
type PollResult = 'behind' | 'empty' | FulcrumError;

export class SessionRead {
  readonly #pollResultsByNode = new Map<string, PollResult>();
  readonly #timers = new Set<Timer>();
  /** Cancels the polls that are still in flight. */
  #pollAbortController: AbortController | undefined;
  #isOver = false;
  readonly #options: GetOptions;

  /** @param waiter - receives the first reply that is at least as new as the session's state */
  constructor(
    private readonly deps: SessionReadDeps,
    private readonly key: string,
    options: GetOptions,
    private readonly deadlineMs: number,
    private readonly seenState: SeenKeyState | undefined,
    private readonly waiter: Waiter<GetResult>,
  ) {
    this.#options = captureOptions(options, GET_OPTION_NAMES);
  }

  start(): void {
    const first: Waiter<GetResult> = {
      resolve: (result, reply) => {
        if (this.#isFreshEnough(reply as ValueReply)) this.waiter.resolve(result, reply);
        else this.#pollAllReplicas();
      },
      reject: (error) => this.waiter.reject(error),
    };
    this.deps.dispatch.get(this.key, this.#options, this.deadlineMs, first, { after: this.seenState });
  }

  #isFreshEnough(reply: ValueReply): boolean {
    return isAtLeastAsNew(this.seenState, reply);
  }

  #pollAllReplicas(): void {
    const { clock } = this.deps;
    const signal = signalOf(this.#options);
    this.#pollAbortController = new AbortController();
    if (signal !== undefined) this.#forwardAbort(signal, this.#pollAbortController);
    this.#timers.add(clock.setTimer(Math.max(0, this.deadlineMs - clock.monotonicMs()), () => this.#giveUp()));
    const { nodes } = this.deps.engine;
    const replicas = nodes.ring.replicasOf(this.key);
    for (const { id, pipe } of nodes.members)
      if (pipe?.ready === true && replicas.includes(id)) this.#pollReplica(pipe, 0);
  }

  #forwardAbort(signal: AbortSignal, end: AbortController): void {
    const pass = (): void => end.abort(signal.reason);
    if (signal.aborted) pass();
    else signal.addEventListener('abort', pass, { once: true, signal: end.signal });
  }

  #pollReplica(target: AttemptChannel, times: number): void {
    if (this.#isOver) return;
    const waiter: Waiter<GetResult> = {
      resolve: (result, reply) => this.#handlePollReply(target, times, result, reply),
      reject: (error) => {
        if (error.code === 'ABORTED') this.#finish(() => this.waiter.reject(error));
        else this.#scheduleNextPoll(target, times, error);
      },
    };
    const options = { ...this.#options, signal: this.#pollAbortController!.signal };
    this.deps.dispatch.get(this.key, options, this.deadlineMs, waiter, { after: this.seenState, target });
  }

  #handlePollReply(target: AttemptChannel, times: number, result: GetResult, reply: Reply): void {
    const value = reply as ValueReply;
    if (this.#isFreshEnough(value)) this.#finish(() => this.waiter.resolve(result, reply));
    else if (isNoBallot(value.accepted) && this.#areAllReplicasEmpty(target))
      this.#finish(() => this.waiter.resolve(result, reply));
    else this.#scheduleNextPoll(target, times, isNoBallot(value.accepted) ? 'empty' : 'behind');
  }

  /**
   * Returns whether no replica has a record: the key was deleted and its tombstone purged (docs/protocol.md rule 17).
   */
  #areAllReplicasEmpty(last: AttemptChannel): boolean {
    const empty = [...this.#pollResultsByNode].filter(([name, finding]) => finding === 'empty' && name !== last.name);
    return empty.length + 1 >= this.deps.engine.nodes.ring.replicasOf(this.key).length;
  }

  #scheduleNextPoll(target: AttemptChannel, times: number, finding: PollResult): void {
    if (this.#isOver) return;
    this.#pollResultsByNode.set(target.name, finding);
    const { clock, random } = this.deps;
    const pauseMs = random.unit() * exponentialBackoffMs(times, PAUSE_MIN_MS, PAUSE_MAX_MS);
    const pause = clock.setTimer(pauseMs, () => {
      this.#timers.delete(pause);
      this.#pollReplica(target, times + 1);
    });
    this.#timers.add(pause);
  }

  #giveUp(): void {
    this.#finish(() => this.waiter.reject(replicasBehindError(this.key, this.#pollResultsByNode)));
  }

  #finish(notify: () => void): void {
    if (this.#isOver) return;
    this.#isOver = true;
    for (const pause of this.#timers) pause.cancel();
    this.#timers.clear();
    notify();
    // Defer cancelling the polls, because this code runs inside the reply handler of one of them.
    this.deps.clock.defer(() => this.#pollAbortController?.abort(new Error('the session read has ended')));
  }
}

function replicasBehindError(key: string, findings: ReadonlyMap<string, PollResult>): FulcrumError {
  const [behind, missing]: [string[], string[]] = [[], []];
  for (const [name, finding] of findings) (finding instanceof FulcrumError ? missing : behind).push(name);
  const message =
    `no replica of ${JSON.stringify(key)} has caught up with this session; behind: ${formatNodeNames(behind)}; ` +
    `without an answer: ${formatNodeNames(missing)}. Replication is delayed, or a write at ONE lost to another write. ` +
    'Try again later, or accept an older value: call session.forget(key) or read outside the session';
  return new FulcrumError({
    code: 'UNAVAILABLE',
    message,
    definite: true,
    retryable: true,
    required: 1,
    received: 0,
    missing,
  });
}

function formatNodeNames(names: readonly string[]): string {
  return names.length === 0 ? 'none' : names.join(', ');
}
