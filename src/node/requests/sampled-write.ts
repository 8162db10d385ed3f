/** Measures how long each replica takes to acknowledge a sampled write, and passes the replies on unchanged. */
import { compareBallots, type Ballot } from '../../core/register/ballot.js';
import { COUNTERFACTUAL_TIMEOUT_MS } from '../../core/defaults.js';
import type { Clock } from '../../ports/clock.js';
import type { PeerAnswer, ReplySink } from '../peers/pending-replies.js';

export interface WriteToTime {
  readonly replicas: readonly string[];
  /** Number of acknowledgements that the write needs. */
  readonly required: number;
  /** Monotonic time at which the request arrived. */
  readonly startedMs: number;
}

export class SampledWrite implements ReplySink {
  readonly #arrivals = new Map<string, number>();
  readonly #answered = new Set<string>();
  #inner: ReplySink | undefined;
  #token = 0;
  #ballot: Ballot | undefined;

  constructor(
    readonly write: WriteToTime,
    private readonly clock: Clock,
    private readonly onDone: (done: SampledWrite) => void,
  ) {}

  /**
   * Wraps the reply handler `inner` to time each replica's reply to the write with this ballot. Discards the timings of
   * earlier attempts.
   */
  around(inner: ReplySink, token: number, ballot: Ballot): ReplySink {
    this.#inner = inner;
    this.#token = token;
    this.#ballot = ballot;
    this.#arrivals.clear();
    this.#answered.clear();
    return this;
  }

  /** Milliseconds from the request's arrival to each replica's acknowledgement. Omits replicas that timed out. */
  get arrivals(): ReadonlyMap<string, number> {
    return this.#arrivals;
  }

  get isLate(): boolean {
    return this.clock.monotonicMs() - this.write.startedMs >= COUNTERFACTUAL_TIMEOUT_MS;
  }

  onReply(token: number, from: string, reply: PeerAnswer): void {
    if (token === this.#token && !this.#answered.has(from)) this.#record(from, reply);
    this.#inner?.onReply(token, from, reply);
  }

  #record(from: string, reply: PeerAnswer): void {
    this.#answered.add(from);
    // A replica that has a later write counts as having acknowledged this one (docs/protocol.md rule 10).
    const holds =
      reply.kind === 'accepted' || (reply.kind === 'nack' && compareBallots(reply.accepted, this.#ballot!) > 0);
    if (holds && !this.isLate) this.#arrivals.set(from, this.clock.monotonicMs() - this.write.startedMs);
    if (this.#answered.size === this.write.replicas.length && this.#arrivals.size >= this.write.required)
      this.onDone(this);
  }
}
