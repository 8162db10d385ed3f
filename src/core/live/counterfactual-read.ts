/**
 * Collects every replica's reply to a sampled read, and computes the latency and staleness that each consistency level
 * and each single replica would have had.
 */
import type { AcknowledgedWrite } from './acknowledged-writes.js';
import { isEarlierBallot, type Micros } from '../register/ballot.js';
import { sameVersion } from '../register/version.js';
import { LEVELS, requiredReplicas, type Level } from '../level.js';
import { newestOf, stalenessOf, type HeldVersion, type StalenessEvidence, type Staleness } from './staleness.js';

interface CounterfactualReadOptions {
  /** The id of the coordinator, which is one of the key's replicas. */
  readonly self: string;
  readonly replicas: readonly string[];
  /** The time at which the replicas were queried. */
  readonly begunAt: Micros;
}

export interface ActualAnswer {
  readonly level: Level;
  /** When the request began. */
  readonly begunAt: Micros;
  readonly held: HeldVersion;
}

/** The result of a hypothetical read. Undefined is used for a read that would have failed. */
export interface HypotheticalAnswer {
  readonly latencyMs: number;
  readonly stale: Staleness | undefined;
  /** True if replicas disagreed. `latencyMs` then includes a read repair round. */
  readonly repairs: boolean;
}

export interface ReadObservation {
  readonly levels: Readonly<Record<Level, HypotheticalAnswer | undefined>>;
  readonly replicas: readonly { readonly node: string; readonly answer: HypotheticalAnswer | undefined }[];
  readonly actual: { readonly level: Level; readonly isStale: boolean } | undefined;
  /** The last write acknowledged before the replicas were queried, if known. */
  readonly lastWrite: { readonly msAgo: number; readonly writer: string } | undefined;
}

interface ReplicaReply {
  readonly node: string;
  readonly latencyMs: number;
  readonly held: HeldVersion;
}

export class CounterfactualRead {
  /** Replies in arrival order. */
  readonly #arrivals: ReplicaReply[] = [];
  readonly #acknowledged: (AcknowledgedWrite & { readonly writer: string })[] = [];
  readonly #unresponsiveNodes = new Set<string>();

  constructor(private readonly options: CounterfactualReadOptions) {}

  onHeld(node: string, held: HeldVersion, latencyMs: number): void {
    if (this.#unresponsiveNodes.has(node) || this.#arrivals.some((arrival) => arrival.node === node)) return;
    this.#arrivals.push({ node, held, latencyMs });
  }

  /** Records the writes to the key that `node` acknowledged as coordinator. Times are on the local clock. */
  onAcknowledged(node: string, writes: readonly AcknowledgedWrite[]): void {
    for (const write of writes) this.#acknowledged.push({ ...write, writer: node });
  }

  /** Records that a replica was unreachable or refused the read. */
  onSilence(node: string): void {
    if (!this.#arrivals.some((arrival) => arrival.node === node)) this.#unresponsiveNodes.add(node);
  }

  /** The latency of each replica's reply. */
  get arrivals(): readonly { readonly node: string; readonly latencyMs: number }[] {
    return this.#arrivals;
  }

  /**
   * Returns the latency and staleness that each consistency level would have had. Replicas that have not replied count
   * as timed out.
   *
   * @param actual - the reply sent to the client, unless it was an error
   */
  observe(actual?: ActualAnswer): ReadObservation {
    const { replicas: replicaIds, begunAt } = this.options;
    const level = (asked: Level): HypotheticalAnswer | undefined =>
      this.#answerForQuorumSize(requiredReplicas(asked, replicaIds.length));
    const replicas = replicaIds.map((node) => {
      const arrival = this.#arrivals.find((one) => one.node === node);
      return { node, answer: arrival === undefined ? undefined : this.#hypotheticalAnswer([arrival]) };
    });
    const before = this.#acknowledged.filter(({ at }) => at <= begunAt);
    const last = before.reduce<(typeof before)[number] | undefined>(
      (latest, write) => (latest === undefined || write.at > latest.at ? write : latest),
      undefined,
    );
    return {
      levels: Object.fromEntries(LEVELS.map((asked) => [asked, level(asked)])) as ReadObservation['levels'],
      replicas,
      actual: actual === undefined ? undefined : { level: actual.level, isStale: this.#isStale(actual) },
      lastWrite: last === undefined ? undefined : { msAgo: (begunAt - last.at) / 1_000, writer: last.writer },
    };
  }

  /**
   * Returns the latency and staleness of a read that waits for `required` replicas: the local one and the fastest
   * others. Returns undefined if too few replied.
   */
  #answerForQuorumSize(required: number): HypotheticalAnswer | undefined {
    const own = this.#arrivals.find(({ node }) => node === this.options.self);
    if (own === undefined) return undefined;
    const others = this.#arrivals.filter((arrival) => arrival !== own).slice(0, required - 1);
    return others.length < required - 1 ? undefined : this.#hypotheticalAnswer([own, ...others]);
  }

  #hypotheticalAnswer(heard: readonly ReplicaReply[]): HypotheticalAnswer {
    const newest = newestOf(heard.map(({ held }) => held));
    const repairs = heard.some(({ held }) => isEarlierBallot(held.accepted, newest.accepted));
    const slowestMs = Math.max(...heard.map(({ latencyMs }) => latencyMs));
    return {
      latencyMs: repairs ? 2 * slowestMs : slowestMs,
      stale: stalenessOf(newest, this.#stalenessEvidence(this.options.begunAt)),
      repairs,
    };
  }

  #isStale(actual: ActualAnswer): boolean {
    // A reply does not say when its value was written, but a replica with the same version does.
    const copy = this.#arrivals.find(({ held }) => sameVersion(held.version, actual.held.version));
    const held = { ...actual.held, writtenAt: copy === undefined ? Infinity : copy.held.writtenAt };
    return stalenessOf(held, this.#stalenessEvidence(actual.begunAt)) !== undefined;
  }

  #stalenessEvidence(begunAt: Micros): StalenessEvidence {
    return {
      replicas: this.options.replicas.length,
      begunAt,
      acknowledged: this.#acknowledged,
      held: this.#arrivals.map(({ held }) => held),
    };
  }
}
