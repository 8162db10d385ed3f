/**
 * Queues the calls for a node that has replied THROTTLED, and sends them at the rate that the node accepts.
 *
 * The client knows neither the limit nor who shares it, so replies clock the sending: each accepted call earns credit
 * for slightly more than one further call, and a refusal earns none and pauses the queue for its `retryAfterMs`.
 */
import { OPERATION_LIFETIME_MS } from '../../core/defaults.js';
import type { ErrorDetails } from '../../core/errors.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Random } from '../../ports/random.js';
import type { AttemptChannel, Call } from '../call.js';
import { FairQueueEntry, FairQueue } from '../resilience/fair-queue.js';

const CREDIT_PER_REPLY = 1.25;
/** One call is sent this often without credit, so that slow or lost replies cannot block the queue. */
const PROBE_INTERVAL_MS = 50;
/** Keeps clients that share a limit from retrying in step. */
const JITTER_MS = 20;
/** Pacing ends when the queue is empty this long after the last pause. */
const IDLE_MS = 1_000;

export interface PacerDeps {
  readonly clock: Clock;
  readonly random: Random;
  /** Called when a call's turn has come, or the node has become unusable. */
  readonly release: (call: Call, pacer: NodePacer) => void;
}

class PacedCall extends FairQueueEntry {
  constructor(readonly call: Call) {
    super(call.mutates && call.unresolved > 0 && call.traffic !== 'lease' ? 'outcome' : call.traffic, 1);
  }
}

export class NodePacer {
  pausedUntilMs = -Infinity;
  readonly #entries = new Map<Call, PacedCall>();
  readonly #queue = new FairQueue<PacedCall>();
  /**
   * The call whose THROTTLED reply paused the queue. This call is sent first after the pause, so that cheaper calls
   * cannot starve it of rate limit tokens.
   */
  #firstRefusedCall: Call | undefined;
  #sendCredit = 0;
  #nextProbeAtMs = -Infinity;
  /**
   * When the node should have started to accept calls again, according to its `retryAfterMs`. Reset to Infinity
   * whenever the node accepts a call.
   */
  #expectedResumeAtMs = Infinity;
  #timer: Timer | undefined;

  /** @param refusal - the node's latest refusal, which is the error of the calls that cannot wait */
  constructor(
    readonly channel: AttemptChannel,
    public refusal: ErrorDetails,
    private readonly deps: PacerDeps,
  ) {}

  get size(): number {
    return this.#entries.size;
  }

  get calls(): Call[] {
    return [...this.#entries.keys()];
  }

  isUsable(nowMs: number): boolean {
    const { ready, isSilent, breaker, cutOffUntilMs } = this.channel;
    return ready && !isSilent && nowMs >= cutOffUntilMs && breaker.isAvailable(nowMs);
  }

  isIdle(nowMs: number): boolean {
    return this.size === 0 && nowMs >= this.pausedUntilMs + IDLE_MS;
  }

  /** Whether the node has refused everything for so long that even calls without a deadline should fail. */
  isStalled(nowMs: number): boolean {
    return nowMs - this.#expectedResumeAtMs > OPERATION_LIFETIME_MS;
  }

  accepted(): void {
    this.#sendCredit += CREDIT_PER_REPLY;
    this.#expectedResumeAtMs = Infinity;
    this.#schedule();
  }

  refused(call: Call, refusal: ErrorDetails, nowMs: number): void {
    this.refusal = refusal;
    const untilMs = nowMs + (refusal.retryAfterMs ?? PROBE_INTERVAL_MS);
    if (nowMs >= this.pausedUntilMs) {
      this.#firstRefusedCall = call;
      this.pausedUntilMs = untilMs + this.deps.random.unit() * JITTER_MS;
    }
    if (call.traffic === 'lease') this.pausedUntilMs = Math.min(this.pausedUntilMs, untilMs);
    this.#nextProbeAtMs = this.pausedUntilMs;
    this.#expectedResumeAtMs = Math.min(this.#expectedResumeAtMs, untilMs);
    this.#schedule();
  }

  /** Queues a call. A call that was queued before goes to the front of its traffic class. */
  add(call: Call): void {
    const entry = new PacedCall(call);
    this.#entries.set(call, entry);
    this.#queue.add(entry, call.wasPaced ? 'front' : 'back');
    call.wasPaced = true;
    if (this.size === 1) this.#schedule();
  }

  /** Returns false if the call is not in this queue. */
  delete(call: Call): boolean {
    const entry = this.#entries.get(call);
    if (entry === undefined) return false;
    this.#entries.delete(call);
    this.#queue.delete(entry);
    if (this.size === 0) this.#timer?.cancel();
    return true;
  }

  #nextSendAtMs(): number {
    return this.#sendCredit >= 1 ? this.pausedUntilMs : this.#nextProbeAtMs;
  }

  #schedule(): void {
    this.#timer?.cancel();
    if (this.size === 0) return;
    const { clock } = this.deps;
    const waitMs = this.#nextSendAtMs() - clock.monotonicMs();
    // Wake up periodically during a long wait, to check whether the node has failed.
    if (waitMs > 0) this.#timer = clock.setTimer(Math.min(waitMs, PROBE_INTERVAL_MS), this.#releaseDueCalls);
    else clock.defer(this.#releaseDueCalls);
  }

  readonly #releaseDueCalls = (): void => {
    const nowMs = this.deps.clock.monotonicMs();
    for (let left = this.size; left > 0 && this.size > 0; left -= 1) {
      if (nowMs < this.#nextSendAtMs() && this.isUsable(nowMs)) break;
      const call = this.#dequeueCall();
      this.deps.release(call, this);
      if (call.phase === 'ended') continue;
      this.#sendCredit = Math.max(0, this.#sendCredit - 1);
      this.#nextProbeAtMs = nowMs + PROBE_INTERVAL_MS;
    }
    this.#schedule();
  };

  #dequeueCall(): Call {
    const next = this.#firstRefusedCall;
    if (next !== undefined && this.#queue.first!.traffic !== 'lease') {
      this.#firstRefusedCall = undefined;
      if (this.delete(next)) return next;
    }
    const { call } = this.#queue.shift()!;
    this.#entries.delete(call);
    return call;
  }
}
