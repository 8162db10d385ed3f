/**
 * Runs the guided tour and tracks the pages that have it open. The tour's changes are undone when a step fails, or when
 * the last page leaves or stops sending heartbeats.
 */
import type { TourView } from '../api.js';
import { failureOf } from '../plain-words.js';
import type { PolicyNote } from '../ports.js';
import { TourChanges } from './changes.js';
import type { TourNotes, TourStage } from './stage.js';
import { TOUR_STEPS } from './steps.js';

/** A page that sends no heartbeat for this long is considered closed. */
export const SILENCE_MAX_MS = 15_000;
const LOOK_EVERY_MS = 1_000;
const PUT_BACK = 'The network was healed and the original policy restored.';

interface TourParts {
  readonly stage: TourStage;
  readonly note: PolicyNote;
  /** Called when a step begins. */
  readonly changed: () => void;
  /** Queues work behind earlier operator actions. */
  readonly inTurn: (work: () => Promise<void>) => Promise<void>;
}

export class Tour {
  /** Time of each page's last heartbeat, in monotonic milliseconds. */
  readonly #pages = new Map<string, number>();
  #changes: TourChanges | undefined;
  #notes: TourNotes = {};
  #now: Omit<TourView, 'steps'> = { isBusy: false, facts: [] };
  #timer: NodeJS.Timeout | undefined;
  #ending: Promise<void> | undefined;

  constructor(private readonly parts: TourParts) {}

  view(): TourView {
    return { steps: TOUR_STEPS.map(({ title, lead }) => ({ title, lead })), ...this.#now };
  }

  /** Records a heartbeat from a page. */
  stay(page: string): void {
    this.#pages.set(page, this.parts.stage.clock.monotonicMs());
  }

  /** Runs a step. A failure is reported in the view instead of being thrown. */
  async perform(step: number): Promise<void> {
    const { stage, note, changed } = this.parts;
    const changes = (this.#changes ??= new TourChanges(stage, note));
    this.#timer ??= setInterval(() => this.#look(), LOOK_EVERY_MS).unref();
    this.#now = { step, isBusy: true, facts: [] };
    changed();
    try {
      const facts = await TOUR_STEPS[step]!.perform(changes.stage, this.#notes);
      this.#now = { step, isBusy: false, facts };
    } catch (error) {
      const { message } = failureOf(error);
      const after = await changes.putBack().then(
        () => PUT_BACK,
        (problem: unknown) => `${failureOf(problem).message} Heal the cluster before continuing.`,
      );
      this.#now = { step, isBusy: false, facts: [], problem: `${message} ${after}` };
    }
  }

  /** Removes a page. If it was the last one, ends the tour and waits for the cluster to be restored. */
  async leave(page: string): Promise<void> {
    if (this.#pages.delete(page) && this.#pages.size === 0) await this.end();
  }

  /** Aborts the running step and undoes the tour's changes. If that fails, rejects and retries in the background. */
  async end(): Promise<void> {
    this.#pages.clear();
    if (this.#changes === undefined) return this.#ending;
    this.#changes.breakOff();
    this.#ending ??= this.parts.inTurn(() => this.#putBack()).finally(() => (this.#ending = undefined));
    await this.#ending;
  }

  async #putBack(): Promise<void> {
    await this.#changes?.putBack();
    clearInterval(this.#timer);
    this.#timer = this.#changes = undefined;
    this.#notes = {};
    this.#now = { isBusy: false, facts: [] };
  }

  #look(): void {
    const silentSince = this.parts.stage.clock.monotonicMs() - SILENCE_MAX_MS;
    for (const [page, heardMs] of this.#pages) if (heardMs < silentSince) this.#pages.delete(page);
    if (this.#pages.size === 0) this.end().catch(() => undefined);
  }
}
