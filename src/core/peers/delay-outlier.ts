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
/**
 * The most that one delay counts, because a single one may be chance, or the first sign that all nodes are slow. A
 * suspected node has less work, so it stays suspected at this total.
 */
const LATE_STEP_MS = 50;
const WINDOW_MS = 2_000;
/** Other nodes count with their latest delays and a high quantile, so that one pause does not clear a slow node. */
const USUAL = { latest: 5, quantile: 0.9 };
/** How long a suspected node must be on time. The period doubles with each relapse, so that it does not flap. */
const PROBATION_MS = { min: 1_000, max: 8_000 };

/** One node's delays since the previous round. */
export interface Delay {
  /** The longest one, if any was measured. */
  readonly longestMs: number | undefined;
  /** How long the node has owed a reply. */
  readonly silentMs: number;
  /** The part that is not held against the node. Infinity for a node that only serves as a comparison. */
  readonly excusedMs: number;
}

class History {
  readonly #samples: { readonly atMs: number; readonly ms: number; lateMs: number }[] = [];
  #relapses = 0;
  isSuspected = false;
  lastLateAtMs = -Infinity;
  onTimeSinceMs = -Infinity;

  /** Records the delay, and returns the one to which other nodes are compared. */
  add({ longestMs, silentMs }: Delay, nowMs: number): number {
    while (this.#samples.length > 0 && nowMs - this.#samples[0]!.atMs >= WINDOW_MS) this.#samples.shift();
    if (longestMs !== undefined) this.#samples.push({ atMs: nowMs, ms: longestMs, lateMs: 0 });
    const delaysMs = this.#samples.map(({ ms }) => ms);
    const usualMs = delaysMs.toSorted((a, b) => a - b)[Math.floor(USUAL.quantile * (delaysMs.length - 1))] ?? 0;
    return Math.max(usualMs, ...delaysMs.slice(-USUAL.latest), silentMs);
  }

  judge({ longestMs = 0, silentMs, excusedMs }: Delay, boundMs: number, nowMs: number): void {
    const late = (ms: number): number => (ms > boundMs ? ms : 0);
    const [latestMs, lateSilenceMs] = [late(longestMs - excusedMs), late(silentMs - excusedMs)];
    if (latestMs > 0) this.#samples.at(-1)!.lateMs = latestMs;
    // An earlier delay no longer counts once the other nodes have become as slow.
    const totalMs = this.#samples.reduce(
      (sum, { lateMs }) => sum + Math.min(LATE_STEP_MS, late(lateMs)),
      lateSilenceMs,
    );
    const isLate = latestMs + lateSilenceMs > 0 && totalMs >= (this.isSuspected ? LATE_STEP_MS : LATE_TOTAL_MS);
    if (isLate) {
      if (!this.isSuspected) this.#relapses = nextFailureCount(this.#relapses, nowMs - this.lastLateAtMs);
      this.isSuspected = true;
      this.lastLateAtMs = this.onTimeSinceMs = nowMs;
    } else if (this.isSuspected && nowMs - this.onTimeSinceMs >= this.#probationMs) {
      this.isSuspected = false;
      for (const sample of this.#samples) sample.lateMs = 0;
    }
  }

  get #probationMs(): number {
    return exponentialBackoffMs(this.#relapses - 1, PROBATION_MS.min, PROBATION_MS.max);
  }
}

export class DelayOutlier {
  readonly #histories = new Map<string, History>();

  /**
   * Takes one round of delays, and returns the suspected node that was late last. A disconnected node has no delay. It
   * stays suspected if it was, and its probation starts when it is back.
   */
  judge(delays: ReadonlyMap<string, Delay | undefined>, nowMs: number): string | undefined {
    const nodes: { readonly delay: Delay; readonly history: History; readonly usualMs: number }[] = [];
    for (const id of this.#histories.keys()) if (!delays.has(id)) this.#histories.delete(id);
    for (const [id, delay] of delays) {
      const history = this.#histories.get(id) ?? new History();
      this.#histories.set(id, history);
      if (delay === undefined) history.onTimeSinceMs = nowMs;
      else nodes.push({ delay, history, usualMs: history.add(delay, nowMs) });
    }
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
