/**
 * Lists the cluster's keys in order by merging the key lists of enough nodes to cover every replica set. The client
 * does this itself only if no node can coordinate the scan.
 */
import { LIST_GRACE_MS, LIST_BATCH_MAX, PIPE_RECONNECT_MAX_MS } from '../../core/defaults.js';
import { FulcrumError, retryableRefusal } from '../../core/errors.js';
import { compareInScanOrder, rangeAfterKey, type KeyPage, type KeyRange } from '../../core/scan/key-range.js';
import { requiredReplicas, type Level } from '../../core/level.js';
import {
  ScanMerge,
  findUncoveredReplicaSet,
  type Candidate,
  type ScanMergeOptions,
} from '../../core/scan/scan-merge.js';
import type { Clock } from '../../ports/clock.js';
import { ListCall } from './list-call.js';
import type { Engine } from '../calls/engine.js';
import type { NodeChannel } from '../nodes/node-channel.js';

/** Options for callers that also want keys stored on only a minority of their replicas. */
export interface StragglerOptions {
  /** How long to wait for a slow node after enough others have replied, in milliseconds. Default: 100. */
  readonly graceMs?: number | undefined;
  /** Called for each failed or slow node that is skipped while keys are listed, possibly more than once per node. */
  readonly onMissing?: ((node: string) => void) | undefined;
}

export interface ListingDeps {
  readonly engine: Engine;
  readonly clock: Clock;
}

/** The deadline and abort signal of a page request. */
interface DeadlineAndSignal {
  readonly deadlineMs: number;
  readonly signal: AbortSignal | undefined;
}

/** How long to wait for a membership change to propagate before retrying. */
const MEMBERSHIP_RETRY_MS = 20;
/** How long to wait for a needed node to reconnect: the longest backoff plus one connection attempt. */
const RECONNECT_WAIT_MS = 2 * PIPE_RECONNECT_MAX_MS;
const RECONNECT_POLL_MS = 50;

/** An incremental listing of a key range: `feed` fetches pages from the nodes, and `take` returns the merged keys. */
export class KeyListing {
  #range: KeyRange;
  #channelsByNode!: ReadonlyMap<string, NodeChannel | undefined>;
  #replicaSets!: readonly (readonly string[])[];
  #merge!: ScanMerge;
  /** The nodes that are no longer asked for keys, each with the error that excluded it. */
  #errorsByNode!: Map<string, Error>;
  /** The excluded nodes to which the client had no connection at the time. */
  readonly #disconnected = new Set<string>();
  /** The version of the cluster membership under which the nodes' key lists are being merged. */
  #epoch!: number;
  /** True if a node reported another membership epoch, so its pages cannot be merged with the others. */
  #isOutdated = false;
  /** The last key consumed before the scan was restarted after a node failure or membership change. */
  #resumeAfterKey: string | undefined;
  /** The ABORTED error, if the caller cancelled the scan. */
  #abortError: FulcrumError | undefined;

  constructor(
    private readonly deps: ListingDeps,
    range: KeyRange,
    private readonly level: Level,
    private readonly options: ScanMergeOptions & StragglerOptions = {},
  ) {
    this.#range = range;
    this.#startMerge();
    this.#leaveOutUnreachable();
  }

  get isDone(): boolean {
    return this.#merge.isDone;
  }

  /** The last key that was returned or skipped, or undefined at the start. */
  get through(): string | undefined {
    return this.#merge.through ?? this.#resumeAfterKey;
  }

  /** Returns the next `count` keys in order, or fewer if the fetched pages run out or the range ends. */
  take(count: number): Candidate[] {
    const taken: Candidate[] = [];
    while (taken.length < count) {
      const next = this.#merge.next();
      if (next === undefined) break;
      taken.push(next);
    }
    return taken;
  }

  /** Fetches a page from each node whose buffer is empty. Throws UNAVAILABLE if a key could be missed. */
  async feed(limit: number, deadlineMs: number, signal?: AbortSignal): Promise<void> {
    const wereAllReachable = this.#errorsByNode.size === 0;
    await this.#refillBuffers(limit, { deadlineMs, signal });
    const isShort = !this.#isOutdated && this.#findUncoveredReplicas([]) !== undefined;
    // Too few nodes are left to cover all keys. Before giving up, retry the nodes that failed earlier and may have
    // recovered.
    const shouldRetry = isShort && ((await this.#waitForReconnect({ deadlineMs, signal })) || !wereAllReachable);
    if (shouldRetry && this.deps.engine.now() < deadlineMs) {
      this.#startMerge(this.#merge.through);
      await this.#refillBuffers(limit, { deadlineMs, signal });
    }
    if (this.#isOutdated) return this.#restartWithNewMembers(deadlineMs);
    const replicas = this.#findUncoveredReplicas([]);
    if (replicas !== undefined) throw incompleteListingError(this.level, replicas, this.#errorsByNode);
    for (const node of this.#errorsByNode.keys()) if (this.#channelsByNode.has(node)) this.options.onMissing?.(node);
  }

  async #refillBuffers(limit: number, bounds: DeadlineAndSignal): Promise<void> {
    const asked = this.#merge.awaitingPage;
    await this.#waitForReplies(
      asked,
      asked.map((node) => this.#fetchAndMergePage(node, limit, bounds)),
    );
    if (this.#abortError !== undefined) throw this.#abortError;
  }

  /**
   * Waits for disconnected nodes that the listing needs. In a rolling restart, the client may still be backing off from
   * a node that runs again when the next node stops. Returns whether another try can have a different result.
   */
  async #waitForReconnect({ deadlineMs, signal }: DeadlineAndSignal): Promise<boolean> {
    const { engine } = this.deps;
    const isReconnecting = (node: string): boolean => this.#channelsByNode.get(node)?.isReconnecting === true;
    const failed = [...this.#errorsByNode.keys()].filter((node) => !this.#disconnected.has(node));
    const isCoveredWithout = (nodes: readonly string[]): boolean =>
      findUncoveredReplicaSet(this.#replicaSets, new Set([...failed, ...nodes]), this.level) === undefined;
    if (!isCoveredWithout([])) return false;
    // Leave half of the remaining time for the next try.
    const untilMs = engine.now() + Math.min(RECONNECT_WAIT_MS, (deadlineMs - engine.now()) / 2);
    while (signal?.aborted !== true && !isCoveredWithout([...this.#disconnected].filter(isReconnecting))) {
      if (engine.now() + RECONNECT_POLL_MS > untilMs) return false;
      await this.#sleep(RECONNECT_POLL_MS);
    }
    return true;
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.deps.clock.setTimer(ms, resolve));
  }

  /** Starts or restarts merging the key lists of the current cluster members, resuming after the key `through`. */
  #startMerge(through?: string): void {
    if (through !== undefined) {
      this.#resumeAfterKey = through;
      this.#range = rangeAfterKey(this.#range, through);
    }
    const { nodes } = this.deps.engine;
    const { ring } = nodes;
    this.#epoch = nodes.membersEpoch;
    this.#isOutdated = false;
    this.#disconnected.clear();
    this.#channelsByNode = new Map(nodes.members.map(({ id, pipe }) => [id, pipe]));
    this.#replicaSets = ring.userReplicaSets;
    this.#merge = new ScanMerge(
      [...this.#channelsByNode.keys()],
      this.#range,
      (key) => ring.replicasOf(key),
      this.options,
    );
    const leaving = this.#replicaSets.flat().filter((replica) => !this.#channelsByNode.has(replica));
    this.#errorsByNode = new Map(
      leaving.map((replica) => [replica, new Error("the node's keys are being rebalanced")]),
    );
  }

  /** Restarts after a membership change. Keys that were fetched but not consumed are fetched again. */
  async #restartWithNewMembers(deadlineMs: number): Promise<void> {
    if (this.deps.engine.now() >= deadlineMs) throw membershipChangingError();
    await this.#sleep(MEMBERSHIP_RETRY_MS);
    this.#startMerge(this.#merge.through);
    this.#leaveOutUnreachable();
  }

  /** Returns a replica set that would have too few readable nodes if the `lost` nodes also failed, or undefined. */
  #findUncoveredReplicas(lost: Iterable<string>): readonly string[] | undefined {
    return findUncoveredReplicaSet(this.#replicaSets, new Set([...this.#errorsByNode.keys(), ...lost]), this.level);
  }

  /** Skips disconnected nodes, provided that the remaining nodes hold enough replicas of every key. */
  #leaveOutUnreachable(): void {
    const gone = [...this.#channelsByNode].filter(([, pipe]) => pipe?.open !== true);
    if (this.#findUncoveredReplicas(gone.map(([node]) => node)) !== undefined) return;
    for (const [node, pipe] of gone)
      this.#excludeNode(node, pipe?.problem ?? new Error('this client has no connection to the node'));
  }

  /** Waits for all nodes, but no longer than `graceMs` after enough of them have replied. */
  #waitForReplies(nodes: readonly string[], answers: readonly Promise<void>[]): Promise<void> {
    const { graceMs = LIST_GRACE_MS } = this.options;
    const pending = new Set(nodes);
    const suffices = (): boolean => this.#isOutdated || this.#findUncoveredReplicas(pending) === undefined;
    return new Promise((resolve) => {
      const giveUp = (): void => {
        for (const node of pending)
          this.#excludeNode(node, new Error('the node took much longer than the others to list its keys'));
        resolve();
      };
      let grace: { cancel(): void } | undefined;
      const check = (): void => {
        if (pending.size === 0) {
          grace?.cancel();
          resolve();
        } else if (grace === undefined && suffices()) grace = this.deps.clock.setTimer(graceMs, giveUp);
      };
      answers.forEach((answer, index) => {
        void answer.then(() => {
          pending.delete(nodes[index]!);
          check();
        });
      });
      check();
    });
  }

  /**
   * Fetches and merges a node's next page. Never rejects. Ignores a reply that arrives after the merge was restarted.
   */
  async #fetchAndMergePage(node: string, limit: number, bounds: DeadlineAndSignal): Promise<void> {
    const merge = this.#merge;
    const before = merge.throughOf(node);
    const range = before === undefined ? this.#range : rangeAfterKey(this.#range, before);
    try {
      const page = await this.#requestKeyPage(node, range, Math.min(limit, LIST_BATCH_MAX), bounds);
      if (merge !== this.#merge || this.#errorsByNode.has(node)) return;
      this.#checkProgress(before, page);
      merge.add(node, page);
    } catch (error) {
      if (merge !== this.#merge) return;
      const { code } = error as Partial<FulcrumError>;
      if (code === 'CONDITION_FAILED') return void (this.#isOutdated = true);
      if (code === 'ABORTED') this.#abortError = error as FulcrumError;
      this.#excludeNode(node, error as Error);
    }
  }

  #requestKeyPage(
    node: string,
    range: KeyRange,
    limit: number,
    { deadlineMs, signal }: DeadlineAndSignal,
  ): Promise<KeyPage> {
    const pipe = this.#channelsByNode.get(node);
    if (pipe === undefined) return Promise.reject(new Error('this client has no connection to the node'));
    const consistency = { members: this.#epoch, level: this.level };
    return new Promise((resolve, reject) => {
      this.deps.engine.start(new ListCall(deadlineMs, pipe, range, limit, consistency, { resolve, reject }), signal);
    });
  }

  /** Throws if a node's page does not end after its previous page, because the scan would then loop forever. */
  #checkProgress(before: string | undefined, { through }: KeyPage): void {
    if (through === null || before === undefined || compareInScanOrder(this.#range, through, before) > 0) return;
    throw new Error('the node returned a page of keys that did not advance past its previous page');
  }

  #excludeNode(node: string, problem: Error): void {
    if (this.#errorsByNode.has(node)) return;
    this.#errorsByNode.set(node, problem);
    if (this.#channelsByNode.get(node)?.isReconnecting === true) this.#disconnected.add(node);
    this.#merge.lose(node);
  }
}

function membershipChangingError(): FulcrumError {
  const message = 'keys cannot be listed now: the members of the cluster are changing. Nothing was changed; try again';
  return retryableRefusal('UNAVAILABLE', message);
}

function incompleteListingError(
  level: Level,
  replicas: readonly string[],
  problems: ReadonlyMap<string, Error>,
): FulcrumError {
  const lost = replicas.filter((node) => problems.has(node));
  const cause = problems.get(lost[0]!)!;
  // If the only replica failed with a non-retryable error, return that error: it explains the fix, and waiting would
  // not help.
  const isRefusal = cause instanceof FulcrumError && ['INVALID_ARGUMENT', 'UNAVAILABLE'].includes(cause.code);
  if (replicas.length === 1 && isRefusal && !cause.retryable) return cause;
  const message =
    `keys cannot be listed at ${level}: ${[...problems.keys()].join(', ')} cannot be read, and keys whose ` +
    `replicas are ${replicas.join(', ')} could be missing (${cause.message}). Nothing was changed; when these nodes are ` +
    'back, continue from the last cursor or start again';
  return new FulcrumError(
    {
      code: 'UNAVAILABLE',
      message,
      definite: true,
      missing: [...problems.keys()],
      required: requiredReplicas(level, replicas.length),
      received: replicas.length - lost.length,
      retryable: true,
      retryAfterMs: cause instanceof FulcrumError ? cause.retryAfterMs : undefined,
    },
    { cause },
  );
}
