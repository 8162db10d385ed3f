/** Estimates a node's load from this client's latencies and requests in flight. */
import { LOAD_DECAY_MS } from '../../core/defaults.js';
import { checkNumericOption } from '../../core/options/numeric-options.js';
import { checkOptions, type OptionNames } from '../../core/options/option-names.js';
import type { Scored } from './picker.js';

export interface LoadScoreOptions {
  /** The time in which a latency peak decays to 37%, in milliseconds. Default: 10000, as in Finagle and linkerd2. */
  readonly decayMs?: number | undefined;
}

const LOAD_SCORE_OPTION_NAMES: OptionNames<LoadScoreOptions> = { decayMs: true };

/** The minimum recorded latency, so that a coarse clock cannot give a node a score of 0. */
const LATENCY_MIN_MS = 0.001;
/** The assumed latency of a node whose first reply is still pending, which makes the node a last resort. */
const UNKNOWN_LATENCY_MS = 1e9;

/**
 * Finagle's peak EWMA: the expected latency times the number of requests in flight, including the next one. A latency
 * above the average replaces it immediately, and lower ones reduce it gradually.
 *
 * Two rules keep a node from being flooded before it replies: a new node is avoided after its first request until it
 * replies, and an idle node's score decays only while it has nothing in flight.
 *
 * @throws INVALID_ARGUMENT for invalid options.
 * @example
 * const nodes = addresses.map((address) => ({ address, load: new LoadScore() }));
 * const picker = new PowerOfTwo({ unit: Math.random });
 * const load = picker.pick(nodes.map((node) => node.load), performance.now())!;
 */
export class LoadScore implements Scored {
  readonly #decayMs: number;
  /** The moving average of the latency, or 0 before the first reply. */
  #latencyMs = 0;
  #updatedAtMs = 0;
  #inFlight = 0;

  constructor(options: LoadScoreOptions = {}) {
    checkOptions('LoadScore', options, LOAD_SCORE_OPTION_NAMES);
    this.#decayMs = checkNumericOption('decayMs', options.decayMs ?? LOAD_DECAY_MS, { above: 0 });
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** Records that a request was sent. Call `answered` or `abandoned` when it ends. */
  started(): void {
    this.#inFlight += 1;
  }

  /** Ends a request and records its latency. For a timeout, pass the time waited. */
  answered(latencyMs: number, nowMs: number): void {
    this.#decrementInFlight();
    const latest = Math.max(LATENCY_MIN_MS, latencyMs);
    if (latest > this.#latencyMs) {
      this.#latencyMs = latest;
    } else {
      this.#latencyMs = latest + (this.#latencyMs - latest) * this.#decayFactor(nowMs);
    }
    this.#updatedAtMs = Math.max(this.#updatedAtMs, nowMs);
  }

  /** Ends a request without recording a latency. */
  abandoned(): void {
    this.#decrementInFlight();
  }

  /** Returns the load score. Lower is better, and only comparisons between scores are meaningful. */
  score(nowMs: number): number {
    const inFlight = this.#inFlight;
    if (this.#latencyMs === 0) return inFlight === 0 ? 0 : UNKNOWN_LATENCY_MS * (inFlight + 1);
    return inFlight === 0 ? this.#latencyMs * this.#decayFactor(nowMs) : this.#latencyMs * (inFlight + 1);
  }

  #decrementInFlight(): void {
    if (this.#inFlight === 0) throw new Error('a request was reported as finished, but none is in flight');
    this.#inFlight -= 1;
  }

  #decayFactor(nowMs: number): number {
    return nowMs > this.#updatedAtMs ? Math.exp((this.#updatedAtMs - nowMs) / this.#decayMs) : 1;
  }
}
