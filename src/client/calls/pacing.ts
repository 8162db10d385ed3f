/** Makes calls wait for the rate limits of nodes. Such a wait uses neither an attempt nor the retry budget. */
import { FulcrumError, type ErrorDetails } from '../../core/errors.js';
import type { Attempt, AttemptChannel, Call } from '../call.js';
import { NodePacer, type PacerDeps } from './node-pacer.js';
import type { RateWaits } from './rate-waits.js';

interface PacingDeps extends Omit<PacerDeps, 'release'> {
  readonly waits: RateWaits;
  /** Sets the time, which may be Infinity, at which `expire` must be called for a waiting call. */
  readonly wait: (call: Call, untilMs: number) => void;
  /** Sends the call to the node, or routes it again if no node is given. */
  readonly send: (call: Call, carrier: AttemptChannel | undefined) => void;
  readonly fail: (call: Call, error: FulcrumError) => void;
}

export class Pacing {
  readonly #pacers = new Map<AttemptChannel, NodePacer>();

  constructor(private readonly deps: PacingDeps) {}

  /** Whether any node is limiting this client. */
  isActive(nowMs: number): boolean {
    for (const carrier of this.#pacers.keys()) if (this.limits(carrier, nowMs)) return true;
    return false;
  }

  limits(carrier: AttemptChannel, nowMs: number): boolean {
    const pacer = this.#pacers.get(carrier);
    if (pacer === undefined) return false;
    if (!pacer.isIdle(nowMs)) return pacer.isUsable(nowMs);
    this.#pacers.delete(carrier);
    return false;
  }

  accepted(carrier: AttemptChannel): void {
    this.#pacers.get(carrier)?.accepted();
  }

  refused({ call, carrier }: Attempt, refusal: ErrorDetails, nowMs: number): void {
    const pacer =
      this.#pacers.get(carrier) ?? new NodePacer(carrier, refusal, { ...this.deps, release: this.#release });
    this.#pacers.set(carrier, pacer);
    pacer.refused(call, refusal, nowMs);
  }

  /** Queues a call for a node that limits this client, or fails the call if it cannot wait for the pause to end. */
  hold(call: Call, carrier: AttemptChannel, nowMs: number): void {
    const pacer = this.#pacers.get(carrier)!;
    const latestMs = this.deps.waits.latestMs(call);
    if (pacer.pausedUntilMs > latestMs || (call.wasPaced && pacer.isStalled(nowMs))) return this.#fail(call, pacer);
    call.phase = 'paced';
    this.deps.wait(call, latestMs);
    pacer.add(call);
  }

  expire(call: Call): void {
    const pacer = this.remove(call);
    if (pacer !== undefined) this.#fail(call, pacer);
  }

  /** Takes a call out of its queue, and returns that queue. */
  remove(call: Call): NodePacer | undefined {
    for (const pacer of this.#pacers.values()) if (pacer.delete(call)) return pacer;
    return undefined;
  }

  /** Fails the waiting reads whose results a closed client would discard. */
  close(): void {
    for (const { calls } of this.#pacers.values())
      for (const call of calls) if (call.traffic === 'watch' || call.traffic === 'cache') this.expire(call);
  }

  readonly #release = (call: Call, pacer: NodePacer): void => {
    const nowMs = this.deps.clock.monotonicMs();
    if (this.deps.waits.resume(call, nowMs)) this.deps.send(call, pacer.isUsable(nowMs) ? pacer.carrier : undefined);
    else this.#fail(call, pacer);
  };

  #fail(call: Call, { refusal }: NodePacer): void {
    this.deps.fail(call, new FulcrumError(refusal));
  }
}
