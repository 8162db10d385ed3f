/**
 * Pings idle connections to detect unresponsive nodes. A TCP connection can look open long after the remote machine has
 * frozen or lost its network.
 */
import { PIPE_LOST_AFTER_MS, SUSPECT_AFTER_MS, PIPE_HEARTBEAT_MS } from '../../core/defaults.js';
import { PauseAwareClock } from '../../core/peers/pause-aware-clock.js';
import type { Clock, Timer } from '../../ports/clock.js';
import { Stopwatch } from '../../ports/stopwatch.js';

interface HeartbeatTarget {
  /** Called on each heartbeat. `awakeMs` is a clock that excludes pauses of this process. */
  beat(awakeMs: number): void;
}

export class PipeHeartbeat {
  /**
   * A clock that stops while this process is paused, so that a local pause is not mistaken for an unresponsive node.
   */
  readonly #pauseAwareClock = new PauseAwareClock(2 * PIPE_HEARTBEAT_MS);
  #timer: Timer | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly pipes: () => readonly HeartbeatTarget[],
  ) {}

  start(): void {
    this.#timer = this.clock.setTimer(PIPE_HEARTBEAT_MS, () => {
      // Defer the liveness check, so that replies that have already arrived are processed first.
      this.clock.defer(this.#beat);
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  readonly #beat = (): void => {
    if (this.#timer === undefined) return;
    const nowMs = this.clock.monotonicMs();
    this.#pauseAwareClock.tick(nowMs);
    const awakeMs = this.#pauseAwareClock.at(nowMs);
    for (const pipe of this.pipes()) pipe.beat(awakeMs);
    this.start();
  };
}

/** If this process pauses for this long, a firewall or NAT may have dropped its connections. */
const LONG_PAUSE_MS = PIPE_LOST_AFTER_MS;

/**
 * Tracks whether a connection may have died during a long pause of this process, as when a serverless function is
 * frozen. Such a connection is stale until the node answers a ping that was sent after the pause. Other traffic proves
 * nothing, because it may have arrived earlier.
 */
export class StaleConnectionDetector {
  #sinceLastCheck: Stopwatch;
  #isStale = false;

  constructor(private readonly clock: Clock) {
    this.#sinceLastCheck = new Stopwatch(clock);
  }

  get isStale(): boolean {
    return this.#isStale;
  }

  /** Returns whether the process has had a long pause since the previous check. Call it at each heartbeat. */
  detectPause(): boolean {
    const wasPaused = this.#sinceLastCheck.elapsedMs >= LONG_PAUSE_MS;
    this.#sinceLastCheck = new Stopwatch(this.clock);
    this.#isStale ||= wasPaused;
    return wasPaused;
  }

  /** Records that the node has answered every ping. */
  confirm(): void {
    this.#isStale = false;
  }
}

/**
 * The liveness of a connection at a heartbeat.
 * - `heard`: there was traffic since the last heartbeat.
 * - `quiet`: there was none, so the node is pinged.
 * - `silent`: quiet for SUSPECT_AFTER_MS, so other nodes are preferred.
 * - `lost`: quiet for PIPE_LOST_AFTER_MS, so the connection is replaced.
 */
type Liveness = 'heard' | 'quiet' | 'silent' | 'lost';

/** Tracks how long a connection has had no traffic from its node. */
export class LivenessTracker {
  #lastTrafficAtMs: number | undefined;
  #hasNewTraffic = true;
  #queuedBytes = 0;
  #isSilent = false;

  /** Whether the node has been unresponsive for at least SUSPECT_AFTER_MS. */
  get isSilent(): boolean {
    return this.#isSilent;
  }

  /** Returns how long there has been no traffic, as of the last heartbeat. */
  quietMs(awakeMs: number): number {
    return awakeMs - (this.#lastTrafficAtMs ?? awakeMs);
  }

  /** Records a frame from the node. Returns true if the node had been considered unresponsive. */
  heard(): boolean {
    this.#hasNewTraffic = true;
    const wasSilent = this.#isSilent;
    this.#isSilent = false;
    return wasSilent;
  }

  /**
   * Returns the current liveness. A shrinking send queue counts as traffic, because the ping may be queued behind data.
   */
  beat(awakeMs: number, queuedBytes: number): Liveness {
    const isHeard = this.#hasNewTraffic || queuedBytes < this.#queuedBytes;
    this.#hasNewTraffic = false;
    this.#queuedBytes = queuedBytes;
    if (isHeard) this.#lastTrafficAtMs = awakeMs;
    const silentMs = awakeMs - (this.#lastTrafficAtMs ??= awakeMs);
    this.#isSilent = silentMs >= SUSPECT_AFTER_MS;
    if (isHeard) return 'heard';
    if (silentMs >= PIPE_LOST_AFTER_MS) return 'lost';
    return this.#isSilent ? 'silent' : 'quiet';
  }
}
