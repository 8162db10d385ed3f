/**
 * Finds the one node whose delays are far above those of all the others (docs/protocol.md rule 32a). Nodes apply it to
 * their peers, and clients to their own links.
 */
import { exponentialBackoffMs } from '../util/backoff.js';
import { nextFailureCount } from './peer-liveness.js';

/** A delay is late if it exceeds this multiple of the other nodes' delays, plus the margin. */
export const LATE_FACTOR = 3;
export const LATE_MARGIN_MS = 5;
/** A node is suspected once its late delays in one window add up to this. One such silence is enough. */
export const LATE_TOTAL_MS = 150;
/** A suspected node has less work, so it stays suspected at a lower total. */
const STILL_LATE_TOTAL_MS = 50;
const WINDOW_MS = 2_000;
/** Other nodes count with this quantile of their delays, so that one pause of theirs does not clear a slow node. */
const USUAL_QUANTILE = 0.9;
/** How long a suspected node must be on time. The period doubles with each relapse, so that it does not flap. */
const PROBATION_MS = { min: 1_000, max: 8_000 };

/** One node's delays since the previous round. */
export interface Delay {
  /** The longest one that has ended, if any has. */
  readonly endedMs: number | undefined;
  /** The age of the oldest one that has not. */
  readonly pendingMs: number;
  /** The part that is not held against the node. Infinity for a node that only serves as a comparison. */
  readonly excusedMs: number;
}

class History {
  samples: { readonly atMs: number; readonly ms: number; lateMs: number }[] = [];
  isSuspected = false;
  lastLateAtMs = -Infinity;
  onTimeSinceMs = -Infinity;
  relapses = 0;

  /** Records the delay, and returns the one to which other nodes are compared. */
  add({ endedMs, pendingMs }: Delay, nowMs: number): number {
    this.samples = this.samples.filter(({ atMs }) => nowMs - atMs < WINDOW_MS);
    if (endedMs !== undefined) this.samples.push({ atMs: nowMs, ms: endedMs, lateMs: 0 });
    const sorted = this.samples.map(({ ms }) => ms).sort((a, b) => a - b);
    const usualMs = sorted[Math.floor(USUAL_QUANTILE * (sorted.length - 1))] ?? 0;
    return Math.max(usualMs, this.samples.at(-1)?.ms ?? 0, pendingMs);
  }

  judge({ endedMs = 0, pendingMs, excusedMs }: Delay, boundMs: number, nowMs: number): void {
    const late = (ms: number): number => (ms - excusedMs > boundMs ? ms - excusedMs : 0);
    if (late(endedMs) > 0) this.samples.at(-1)!.lateMs = late(endedMs);
    const totalMs = this.samples.reduce((sum, { lateMs }) => sum + lateMs, late(pendingMs));
    const totalMinMs = this.isSuspected ? STILL_LATE_TOTAL_MS : LATE_TOTAL_MS;
    const isLate = late(Math.max(endedMs, pendingMs)) > 0 && totalMs >= totalMinMs;
    const onTimeMs = nowMs - this.onTimeSinceMs;
    if (!this.isSuspected) {
      if (!isLate) return;
      this.isSuspected = true;
      this.relapses = nextFailureCount(this.relapses, nowMs - this.lastLateAtMs);
    }
    if (isLate) this.lastLateAtMs = this.onTimeSinceMs = nowMs;
    else if (onTimeMs >= exponentialBackoffMs(this.relapses - 1, PROBATION_MS.min, PROBATION_MS.max)) {
      this.isSuspected = false;
      for (const sample of this.samples) sample.lateMs = 0;
    }
  }
}

export class DelayOutlier {
  #histories = new Map<string, History>();

  /**
   * Takes one round of delays, and returns the suspected node that was late last. A disconnected node has no delay. It
   * stays suspected if it was, and its probation starts when it is back.
   */
  judge(delays: ReadonlyMap<string, Delay | undefined>, nowMs: number): string | undefined {
    this.#histories = new Map(Array.from(delays.keys(), (id) => [id, this.#histories.get(id) ?? new History()]));
    const nodes = [...this.#histories].flatMap(([id, history]) => {
      const delay = delays.get(id);
      if (delay === undefined) history.onTimeSinceMs = nowMs;
      return delay === undefined ? [] : [{ delay, history, usualMs: history.add(delay, nowMs) }];
    });
    const [highest, second] = nodes.toSorted((a, b) => b.usualMs - a.usualMs);
    for (const node of nodes) {
      // The observer is one of the nodes, and cannot tell a slow peer from its own slow link without a third.
      const othersMs = nodes.length < 3 ? Infinity : (node === highest ? second : highest)!.usualMs;
      node.history.judge(node.delay, LATE_MARGIN_MS + LATE_FACTOR * othersMs, nowMs);
    }
    const suspects = [...this.#histories].filter(([, { isSuspected }]) => isSuspected);
    return suspects.sort(([, a], [, b]) => b.lastLateAtMs - a.lastLateAtMs)[0]?.[0];
  }
}
