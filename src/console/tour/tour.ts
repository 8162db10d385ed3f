/**
 * Runs the guided tour and tracks the browser tabs that have it open. The tour's changes to the cluster are undone when
 * a step fails, or when the last tab leaves or stops sending heartbeats.
 */
import type { Timer } from '../../ports/clock.js';
import type { TourView } from '../api.js';
import { failureOf } from '../event-format.js';
import type { ConsoleClock, SavedPolicy } from '../ports.js';
import { TourUndo } from './undo.js';
import type { TourState, TourCluster } from './step-types.js';
import { TOUR_STEPS } from './steps.js';

/** A browser tab that sends no heartbeat for this long is considered closed. */
export const HEARTBEAT_TIMEOUT_MS = 15_000;
const CHECK_INTERVAL_MS = 1_000;
const RESTORED_MESSAGE = 'The network was healed and the original policy restored.';

interface TourDeps {
  readonly stage: TourCluster;
  readonly clock: ConsoleClock;
  readonly savedPolicy: SavedPolicy | undefined;
  /** Called when a step begins. */
  readonly changed: () => void;
  /** Queues work behind earlier operator actions. */
  readonly enqueueAction: (work: () => Promise<void>) => Promise<void>;
}

export class Tour {
  /** Time of each browser tab's last heartbeat, in monotonic milliseconds. */
  readonly #lastHeartbeatByTab = new Map<string, number>();
  #changes: TourUndo | undefined;
  #state: TourState = {};
  #stepStatus: Omit<TourView, 'steps'> = { isBusy: false, facts: [] };
  #timer: Timer | undefined;
  #ending: Promise<void> | undefined;

  constructor(private readonly deps: TourDeps) {}

  view(): TourView {
    return { steps: TOUR_STEPS.map(({ title, lead }) => ({ title, lead })), ...this.#stepStatus };
  }

  /** Records that the browser tab with id `page` still has the tour open. */
  heartbeat(page: string): void {
    this.#lastHeartbeatByTab.set(page, this.deps.clock.monotonicMs());
  }

  /** Runs one step of the guided tour. A failure is displayed in the console instead of being thrown. */
  async perform(step: number): Promise<void> {
    const { stage, clock, savedPolicy, changed } = this.deps;
    const changes = (this.#changes ??= new TourUndo(stage, savedPolicy));
    this.#timer ??= clock.every(CHECK_INTERVAL_MS, () => this.#expireSilentTabs());
    this.#stepStatus = { step, isBusy: true, facts: [] };
    changed();
    try {
      const facts = await TOUR_STEPS[step]!.perform(changes.stage, this.#state);
      this.#stepStatus = { step, isBusy: false, facts };
    } catch (error) {
      const { message } = failureOf(error);
      const after = await changes.undo().then(
        () => RESTORED_MESSAGE,
        (problem: unknown) => `${failureOf(problem).message} Heal the cluster before continuing.`,
      );
      this.#stepStatus = { step, isBusy: false, facts: [], problem: `${message} ${after}` };
    }
  }

  /**
   * Records that a browser tab closed the tour. If no tab remains, ends the tour and waits for its cluster changes to
   * be undone.
   */
  async leave(page: string): Promise<void> {
    if (this.#lastHeartbeatByTab.delete(page) && this.#lastHeartbeatByTab.size === 0) await this.end();
  }

  /** Aborts the running step and undoes the tour's changes. If that fails, rejects and retries in the background. */
  async end(): Promise<void> {
    this.#lastHeartbeatByTab.clear();
    if (this.#changes === undefined) return this.#ending;
    this.#changes.abort();
    this.#ending ??= this.deps.enqueueAction(() => this.#undo()).finally(() => (this.#ending = undefined));
    await this.#ending;
  }

  async #undo(): Promise<void> {
    await this.#changes?.undo();
    this.#timer?.cancel();
    this.#timer = this.#changes = undefined;
    this.#state = {};
    this.#stepStatus = { isBusy: false, facts: [] };
  }

  #expireSilentTabs(): void {
    const silentSince = this.deps.clock.monotonicMs() - HEARTBEAT_TIMEOUT_MS;
    for (const [page, heardMs] of this.#lastHeartbeatByTab)
      if (heardMs < silentSince) this.#lastHeartbeatByTab.delete(page);
    if (this.#lastHeartbeatByTab.size === 0) this.end().catch(() => undefined);
  }
}
