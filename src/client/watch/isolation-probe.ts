/**
 * Distinguishes two reasons for having too few change streams. If the nodes are down, they acknowledge no writes and a
 * watch can wait. If they serve quorums but this client cannot stream from them, the watch must fail.
 */
import { FulcrumError } from '../../core/errors.js';
import type { SharedReads } from './shared-reads.js';

const PROBE_INTERVAL_MS = 5_000;
/** The number of positive probes required. Several give the client time to reconnect to restarted nodes. */
const CONFIRMATIONS = 3;

/** A new instance is created for each period in which too few streams are open. */
export class IsolationProbe {
  #probes = 0;
  #confirmations = 0;

  /** @param prefix - start of the watched range, which the user is most likely allowed to read */
  constructor(
    private readonly reads: Pick<SharedReads, 'read'>,
    private readonly prefix: string,
    private lastProbeMs: number,
  ) {}

  get isIsolated(): boolean {
    return this.#confirmations >= CONFIRMATIONS;
  }

  /** Sends a QUORUM read if one is due, and checks whether any of the `unreachable` nodes took part. Never rejects. */
  async poll(unreachable: readonly string[], nowMs: number): Promise<void> {
    if (nowMs - this.lastProbeMs < PROBE_INTERVAL_MS) return;
    this.lastProbeMs = nowMs;
    this.#probes += 1;
    try {
      // A different key each time samples different replica sets.
      const { receipt } = (await this.reads.read(`${this.prefix}~probe${this.#probes}`)).result;
      if (receipt.replicas.some((node) => unreachable.includes(node))) this.#confirmations += 1;
    } catch (error) {
      // If the probe is not permitted, an outage cannot be established, and failing is the safe choice.
      if (!(error instanceof FulcrumError) || !error.retryable) this.#confirmations += 1;
    }
  }
}
