/**
 * Stops a node within a bounded time. It refuses new requests, tells its peers to forward no more, finishes the
 * requests in flight, and only then closes its links. Until then it still votes. A node whose store is damaged halts
 * instead.
 */
import { SUSPECT_AFTER_MS, TOTAL_TIMEOUT_MS } from '../core/defaults.js';
import type { LoggedStore } from '../ports/store.js';
import type { CoordinatorContext } from './requests/coordinator-context.js';
import type { Admission } from './admission/load-shedding.js';

/** How long the requests in flight may take. The rest then fail, and their clients retry them on other nodes. */
const DRAIN_MAX_MS = TOTAL_TIMEOUT_MS;
/** How long to wait for the peers' confirmations, and for requests to fail once the links are closed. */
const STEP_MAX_MS = SUSPECT_AFTER_MS;
const POLL_MS = 20;

export class Shutdown {
  /** Once set, the store may close, so even a timer's internal request is refused. */
  isDrained = false;
  #stopped: Promise<void> | undefined;
  #endWait: (() => void) | undefined;

  /** @param stopBackground - stops the components that start work of their own */
  constructor(
    private readonly context: CoordinatorContext,
    private readonly admission: Admission,
    private readonly store: LoggedStore,
    private readonly stopBackground: () => void,
  ) {}

  get hasBegun(): boolean {
    return this.#stopped !== undefined;
  }

  run(): Promise<void> {
    this.#stopped ??= new Promise((resolve, reject) => {
      this.#endWait = resolve;
      this.#run().then(resolve, reject);
    });
    return this.#stopped;
  }

  /** Stops voting before it returns, and abandons the requests in flight. To its peers, the node has crashed. */
  halt(): void {
    const hadBegun = this.hasBegun;
    this.#stopped ??= Promise.resolve();
    this.isDrained = true;
    if (!hadBegun) this.stopBackground();
    void this.context.links.stop();
    this.#endWait?.();
  }

  async #run(): Promise<void> {
    const { links, replica, log } = this.context;
    this.store.limitRetries?.();
    this.stopBackground();
    links.announceStop();
    await this.#finishRequests(DRAIN_MAX_MS);
    const { requests } = this.admission;
    if (requests > 0) log.warn({ requests }, 'Requests did not finish in time; their clients must retry them');
    this.isDrained = true;
    await this.#awaitPeers();
    await links.stop();
    await this.#finishRequests(STEP_MAX_MS);
    // This comes last, because the replica is never idle while busy peers can send it writes.
    await new Promise<void>((resolve) => replica.whenIdle(resolve));
  }

  async #finishRequests(timeoutMs: number): Promise<void> {
    const { admission, context } = this;
    const { promise: late, resolve: expire } = Promise.withResolvers<true>();
    const timer = context.clock.setTimer(timeoutMs, () => expire(true));
    // A reply can start an internal request, so check again after each wait.
    while (admission.requests > 0) if ((await Promise.race([admission.nextIdle(), late])) === true) break;
    timer.cancel();
  }

  /** Waits until the reachable peers have the replies to all that they sent before they learned of the stop. */
  async #awaitPeers(): Promise<void> {
    const { links, clock } = this.context;
    const untilMs = clock.monotonicMs() + STEP_MAX_MS;
    const isAwaited = (): boolean =>
      links.peers.some(({ id, view }) => view?.hasReleasedCaller === false && links.reachable(id));
    while (isAwaited() && clock.monotonicMs() < untilMs) {
      links.announceStop();
      await new Promise<void>((resolve) => clock.setTimer(POLL_MS, resolve));
    }
  }
}
