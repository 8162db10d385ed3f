/** Subscribes to live statistics from every node and reconnects after failures. */
import { buildClusterStats, type ClusterLive } from '../../../core/live/cluster-stats.js';
import { LIVE_PERIOD_MS, RECONNECT_BACKOFF_MAX_MS } from '../../../core/defaults.js';
import { isAccessDenied, type FulcrumError } from '../../../core/errors.js';
import type { LiveSample } from '../../../core/live/live-sample.js';
import type { Clock, Timer } from '../../../ports/clock.js';
import type { Credentials } from '../../../ports/tls.js';
import { createDialer, type Dialer } from '../tls.js';
import { watchNode, type NodeWatcher } from './node-watch.js';

interface WatchTarget {
  /** The gRPC address to dial (host:port). */
  readonly address: string;
  /** The address to report. Default: `address`. */
  readonly shownAddress?: string | undefined;
  readonly id?: string | undefined;
}

export interface ClusterWatchOptions {
  readonly nodes: readonly WatchTarget[];
  readonly clock: Clock;
  /** Client credentials. Without them, connections are plaintext. */
  readonly credentials?: Credentials | undefined;
  /** Receives every sample of every node. */
  readonly onSample?: ((sample: LiveSample) => void) | undefined;
}

/** A node whose last statistics sample is older than this is treated as not responding. */
const SILENT_AFTER_MS = 2.5 * LIVE_PERIOD_MS;

class Subscription {
  /** Why the last stream ended. Cleared by the next sample. */
  failure: FulcrumError | undefined;
  readonly #clock: Clock;
  readonly #dialer: Dialer;
  #unsubscribe: (() => void) | undefined;
  #retryTimer: Timer | undefined;
  #lastSample: { readonly sample: LiveSample; readonly atMs: number } | undefined;

  constructor(
    public target: WatchTarget,
    clock: Clock,
    dialer: Dialer,
    private readonly onSample: ClusterWatchOptions['onSample'],
  ) {
    this.#clock = clock;
    this.#dialer = dialer;
    this.#watch();
  }

  /** The node's latest sample, or undefined if there is no recent one. */
  get sample(): LiveSample | undefined {
    if (this.#lastSample === undefined || this.#clock.monotonicMs() - this.#lastSample.atMs > SILENT_AFTER_MS)
      return undefined;
    return this.#lastSample.sample;
  }

  get knownAs(): string | undefined {
    return this.target.id ?? this.#lastSample?.sample.node;
  }

  stop(): void {
    this.#retryTimer?.cancel();
    this.#unsubscribe?.();
  }

  #watch(): void {
    const watcher: NodeWatcher = {
      onSample: (sample) => {
        this.#lastSample = { sample, atMs: this.#clock.monotonicMs() };
        this.failure = undefined;
        this.onSample?.(sample);
      },
      onEnd: (reason) => {
        this.failure = reason;
        this.#retryTimer = this.#clock.setTimer(RECONNECT_BACKOFF_MAX_MS / 4, () => {
          this.#watch();
        });
      },
    };
    this.#unsubscribe = watchNode(this.target.address, watcher, this.#dialer);
  }
}

export class ClusterWatch {
  #subscriptions: readonly Subscription[] = [];
  readonly #subscribe: (target: WatchTarget) => Subscription;

  /**
   * Subscribes to every node's statistics immediately. A node is shown as not responding until its first sample
   * arrives.
   */
  constructor({ nodes, clock, credentials, onSample }: ClusterWatchOptions) {
    const dialer = createDialer(credentials);
    this.#subscribe = (target) => new Subscription(target, clock, dialer, onSample);
    this.use(nodes);
  }

  /** Replaces the list of nodes. The streams from unchanged addresses stay open. */
  use(nodes: readonly WatchTarget[]): void {
    const unused = new Set(this.#subscriptions);
    this.#subscriptions = nodes.map((target) => {
      const open = [...unused].find((one) => one.target.address === target.address);
      if (open === undefined) return this.#subscribe(target);
      unused.delete(open);
      open.target = target;
      return open;
    });
    for (const subscription of unused) subscription.stop();
  }

  /** Whether every node has recently sent its statistics. */
  get isComplete(): boolean {
    return this.#subscriptions.every(({ sample }) => sample !== undefined);
  }

  /** The UNAUTHENTICATED or PERMISSION_DENIED error, if a node denies access and no other node sends statistics. */
  get accessError(): FulcrumError | undefined {
    if (this.#subscriptions.some(({ sample }) => sample !== undefined)) return undefined;
    return this.#subscriptions.map(({ failure }) => failure).find(isAccessDenied);
  }

  /** Returns a cluster snapshot built from each node's latest sample. */
  now(): ClusterLive {
    const samples = this.#subscriptions.map(({ sample }) => sample);
    return buildClusterStats(
      this.#subscriptions.map(({ target, knownAs }, index) => ({
        address: target.shownAddress ?? target.address,
        node: knownAs,
        // Match by id, because another node may answer at this node's address.
        sample: target.id === undefined ? samples[index] : samples.find((sample) => sample?.node === target.id),
      })),
    );
  }

  stop(): void {
    for (const subscription of this.#subscriptions) subscription.stop();
  }
}
