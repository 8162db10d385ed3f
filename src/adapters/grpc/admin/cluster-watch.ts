/** Subscribes to live statistics from every node and reconnects after failures. */
import { buildClusterStats, type ClusterLive } from '../../../core/live/cluster-stats.js';
import { LIVE_PERIOD_MS, RECONNECT_BACKOFF_MAX_MS } from '../../../core/defaults.js';
import { isAccessDenied, type FulcrumError } from '../../../core/errors.js';
import type { LiveSample } from '../../../core/live/live-sample.js';
import type { Clock, Timer } from '../../../ports/clock.js';
import type { Credentials } from '../../../ports/tls.js';
import { createDialer, type Dialer } from '../tls.js';
import { watchNode, type NodeWatcher } from './node-watch.js';

export interface ClusterWatchOptions {
  /** The nodes' gRPC addresses (host:port), with their names if known. */
  readonly nodes: readonly { readonly address: string; readonly id?: string | undefined }[];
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
    readonly address: string,
    readonly node: string | undefined,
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
    return this.#lastSample?.sample.node ?? this.node;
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
    this.#unsubscribe = watchNode(this.address, watcher, this.#dialer);
  }
}

export class ClusterWatch {
  readonly #subscriptions: readonly Subscription[];

  /**
   * Subscribes to every node's statistics immediately. A node is shown as not responding until its first sample
   * arrives.
   */
  constructor({ nodes, clock, credentials, onSample }: ClusterWatchOptions) {
    const dialer = createDialer(credentials);
    this.#subscriptions = nodes.map(({ address, id }) => new Subscription(address, id, clock, dialer, onSample));
  }

  /** Whether every node has recently sent its statistics. */
  get isComplete(): boolean {
    return this.#subscriptions.every(({ sample }) => sample !== undefined);
  }

  /** @deprecated Use {@link isComplete}. */
  get isWhole(): boolean {
    return this.isComplete;
  }

  /** The UNAUTHENTICATED or PERMISSION_DENIED error, if a node denies access and no other node sends statistics. */
  get accessError(): FulcrumError | undefined {
    if (this.#subscriptions.some(({ sample }) => sample !== undefined)) return undefined;
    return this.#subscriptions.map(({ failure }) => failure).find(isAccessDenied);
  }

  /** Returns a cluster snapshot built from each node's latest sample. */
  now(): ClusterLive {
    return buildClusterStats(
      this.#subscriptions.map(({ address, knownAs, sample }) => ({ address, node: knownAs, sample })),
    );
  }

  stop(): void {
    for (const subscription of this.#subscriptions) subscription.stop();
  }
}
