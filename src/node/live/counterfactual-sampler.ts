/**
 * Samples the requests that this node coordinates and measures the latency and staleness that each other consistency
 * level would have produced. Sampling never changes a reply, and no reply waits for it.
 */
import { AcknowledgedWrites, type AcknowledgedWrite } from '../../core/live/acknowledged-writes.js';
import { splitIntoOneWayDelays } from '../../core/live/bounded-staleness.js';
import { CounterfactualLog } from '../../core/live/counterfactual-log.js';
import type { ActualAnswer } from '../../core/live/counterfactual-read.js';
import type { WriteObservation } from '../../core/live/counterfactual-tally.js';
import type { NodeDelay, TimedWrite } from '../../core/live/peer-latency-samples.js';
import { LEVELS, requiredReplicas, type Level } from '../../core/level.js';
import type { Reply, ValueReply } from '../../core/requests/request.js';
import { RequestSampler, samplesPerSecond } from '../../core/live/request-sampler.js';
import { freshnessOf, type Freshness } from '../../core/live/unverified-reads.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { SampledRead } from './sampled-read.js';
import { SampledWrite, type WriteToTime } from '../requests/sampled-write.js';
import type { LiveStatsContext } from './context.js';

interface SamplerDeps {
  readonly context: LiveStatsContext;
  /** Fraction of requests to sample, 0 to 1. 0 disables sampling. */
  readonly share: number;
  /** Called for each sampled read with its level and whether it returned stale data. */
  readonly onChecked: (level: Level, freshness: Freshness) => void;
}

type AnsweredRead = Pick<PendingRequest, 'key' | 'replicas' | 'level' | 'startedMs'>;

/** Recent writes that this node acknowledged as coordinator. */
export interface RecentWritesReport {
  /** Acknowledged writes of the requested key. */
  readonly writes: readonly AcknowledgedWrite[];
  /** Replica latencies of the most recent sampled write, of any key. */
  readonly timed: TimedWrite | null;
}

export class CounterfactualSampler {
  readonly log: CounterfactualLog;
  readonly #deps: SamplerDeps;
  /** History of acknowledged writes. It uses up to 5 MB, so it is allocated only if sampling is enabled. */
  readonly #acknowledged: AcknowledgedWrites | undefined;
  readonly #readSampler: RequestSampler;
  readonly #writeSampler: RequestSampler;
  readonly #readsInFlight = new Set<SampledRead>();
  readonly #writesInFlight = new Set<SampledWrite>();
  readonly #awaitingReply = new WeakMap<PendingRequest, SampledRead>();
  #lastTimedWrite: TimedWrite | null = null;

  constructor(deps: SamplerDeps) {
    const unit = (): number => deps.context.random.unit();
    this.#deps = deps;
    this.#acknowledged = deps.share > 0 ? new AcknowledgedWrites() : undefined;
    this.log = new CounterfactualLog(unit);
    const perSecondMax = (): number => samplesPerSecond(deps.context.ring.nodes.length);
    this.#readSampler = new RequestSampler(deps.share, perSecondMax, unit);
    this.#writeSampler = new RequestSampler(deps.share, perSecondMax, unit);
  }

  /**
   * Called before this node coordinates a read. A sample must start now: by the end of a quorum read, the writes that a
   * read at ONE would have missed have arrived or been repaired.
   */
  reading(pending: PendingRequest): void {
    if (this.#deps.share > 0 && this.#readSampler.takes()) this.#awaitingReply.set(pending, this.#sample(pending));
  }

  /** Called after this node replies to a client request, received directly or forwarded by a peer. */
  answered(pending: PendingRequest, reply: Reply): void {
    if (this.#deps.share === 0) return;
    if (pending.request.kind === 'get') {
      if (this.#readsInFlight.size > 0)
        this.#awaitingReply.get(pending)?.onClientReply(this.#toActualAnswer(pending, reply));
    } else if (reply.kind === 'mutated')
      this.#acknowledged?.add(pending.key, reply.version, this.#deps.context.clock.physicalMicros());
  }

  readLocally(key: string, replicas: readonly string[], reply: ValueReply): void {
    if (this.#deps.share === 0 || !this.#readSampler.takes()) return;
    const read: AnsweredRead = { key, replicas, level: 'ONE', startedMs: this.#deps.context.clock.monotonicMs() };
    this.#sample(read).onClientReply(this.#toActualAnswer(read, reply));
  }

  /** Starts timing a write that is about to be sent to the replicas. Returns undefined if it is not sampled. */
  sampleWrite(write: WriteToTime): SampledWrite | undefined {
    if (this.#deps.share === 0 || !this.#writeSampler.takes()) return undefined;
    const sampled = new SampledWrite(write, this.#deps.context.clock, this.#onWritten);
    this.#writesInFlight.add(sampled);
    return sampled;
  }

  acknowledgedOf(key: string): RecentWritesReport {
    return { writes: this.#acknowledged?.of(key) ?? [], timed: this.#lastTimedWrite };
  }

  /** Called once a second to update the samplers and finish samples that have timed out. */
  second(): void {
    const { ring, links } = this.#deps.context;
    this.#acknowledged?.setRoundTrip(Math.max(0, ...ring.nodes.map((node) => links.clocks.baseRoundTripMs(node))));
    this.#readSampler.second();
    this.#writeSampler.second();
    for (const read of this.#readsInFlight) if (read.isLate) this.#onRead(read);
    for (const write of this.#writesInFlight) if (write.isLate) this.#onWritten(write);
  }

  #sample({ key, replicas }: AnsweredRead): SampledRead {
    const { context } = this.#deps;
    const acknowledged = this.#acknowledged?.of(key) ?? [];
    const onTimed = this.log.addTimed.bind(this.log);
    const sample = { key, replicas, acknowledged, onTimed };
    const read = new SampledRead(context, sample, this.#onRead);
    this.#readsInFlight.add(read);
    read.start();
    return read;
  }

  #toActualAnswer({ level, startedMs }: AnsweredRead, reply: Reply): ActualAnswer | undefined {
    if (reply.kind !== 'value') return undefined;
    const { clock } = this.#deps.context;
    const { version, value, accepted } = reply;
    const begunAt = clock.physicalMicros() - Math.round((clock.monotonicMs() - startedMs) * 1_000);
    return { level, begunAt, held: { accepted, version, lww: false, isAbsent: value === null } };
  }

  readonly #onRead = (sampled: SampledRead): void => {
    if (!this.#readsInFlight.delete(sampled)) return;
    const observation = sampled.read.observe(sampled.actual);
    const { actual } = observation;
    if (actual !== undefined) this.#deps.onChecked(actual.level, freshnessOf(actual.isStale, observation));
    const arrivals = new Map(sampled.read.arrivals.map(({ node, latencyMs }) => [node, latencyMs]));
    const nodes = observation.replicas.map(({ node }) => node);
    this.log.addRead(observation, this.#delays(nodes, arrivals), this.#deps.context.clock.monotonicMs());
  };

  readonly #onWritten = (sampled: SampledWrite): void => {
    if (!this.#writesInFlight.delete(sampled)) return;
    const { replicas, required } = sampled.write;
    const times = [...sampled.arrivals.values()].sort((a, b) => a - b);
    const reached = LEVELS.map((level) => [level, times[requiredReplicas(level, replicas.length) - 1]]);
    const { self, clock } = this.#deps.context;
    this.log.addWrite(Object.fromEntries(reached) as WriteObservation, clock.monotonicMs());
    const delays = this.#delays(replicas, sampled.arrivals);
    if (delays === undefined) return;
    this.#lastTimedWrite = { required, delays };
    this.log.addTimed(self.node, this.#lastTimedWrite);
  };

  /** Returns each replica's delay, this node first, or undefined if the local replica did not reply. */
  #delays(replicas: readonly string[], arrivals: ReadonlyMap<string, number>): NodeDelay[] | undefined {
    const { self, links } = this.#deps.context;
    if (!arrivals.has(self.node)) return undefined;
    const others = replicas.filter((id) => id !== self.node);
    return [self.node, ...others].map((node) => {
      const totalMs = arrivals.get(node);
      if (totalMs === undefined) return { node, there: Infinity, back: 0 };
      return {
        node,
        ...splitIntoOneWayDelays(totalMs, node === self.node ? 0 : (links.clocks.measured(node)?.roundTripMs ?? 0)),
      };
    });
  }
}
