/**
 * Distinguishes two reasons for having too few change streams. If the nodes are down, they acknowledge no writes and a
 * watch can wait. If they serve quorums but this client cannot stream from them, the watch must fail.
 */
import { FulcrumError } from '../../core/errors.js';
import type { SharedReads } from './shared-reads.js';

const PROBE_INTERVAL_MS = 5_000;
/**
 * How many probe reads must show that an unreachable node is running before the watch fails. Requiring several gives
 * the client time to reconnect to a restarted node.
 */
const REQUIRED_CONFIRMATIONS = 3;

/**
 * Detects whether nodes that this client cannot stream from are still serving requests. Use a new instance per outage.
 */
export class IsolationProbe {
  #probes = 0;
  #confirmations = 0;

  /**
   * @param prefix - the prefix for probe keys. Pass the start of the watched range, which the user can probably read.
   */
  constructor(
    private readonly reads: Pick<SharedReads, 'read'>,
    private readonly prefix: string,
    private lastProbeMs: number,
  ) {}

  get isIsolated(): boolean {
    return this.#confirmations >= REQUIRED_CONFIRMATIONS;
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
      // After a permanent error, such as denied access, assume that the nodes are up: failing the watch is safer than
      // missing writes.
      if (!(error instanceof FulcrumError) || !error.retryable) this.#confirmations += 1;
    }
  }
}
