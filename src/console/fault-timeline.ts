/** Records when each fault started and ended, for the chart overlay. */
import type { FaultView } from './api.js';
import type { ConsoleClock } from './ports.js';

const FAULTS_MAX = 100;
/**
 * Faults shorter than this are left off the timeline. They are transient states, observed while a partition is being
 * applied link by link.
 */
const MIN_DURATION_MS = 500;

export interface SeenFault extends Pick<FaultView, 'kind' | 'label'> {
  /** Stable identity for a fault whose label can change. Defaults to the label. */
  readonly about?: string;
}

type KnownFault = FaultView & Pick<SeenFault, 'about'>;

export class FaultTimeline {
  #faults: readonly KnownFault[] = [];
  #lastId = 0;

  constructor(private readonly clock: ConsoleClock) {}

  /** Takes the currently active faults, opens an interval for each new one and closes those that have ended. */
  observe(seen: readonly SeenFault[]): void {
    const nowMs = this.clock.wallMs();
    const ongoing = new Map(seen.map((one) => [nameOf(one), one]));
    const known = this.#faults.flatMap((fault): KnownFault[] => {
      if (fault.toMs !== undefined) return [fault];
      const still = ongoing.get(nameOf(fault));
      ongoing.delete(nameOf(fault));
      if (still !== undefined) return [{ ...fault, label: still.label }];
      return fault.kind === 'fault' && nowMs - fault.fromMs < MIN_DURATION_MS ? [] : [{ ...fault, toMs: nowMs }];
    });
    const begun = [...ongoing.values()].map((one) => ({ ...one, id: (this.#lastId += 1), fromMs: nowMs }));
    this.#faults = [...known, ...begun].slice(-FAULTS_MAX);
  }

  /** Returns the faults, oldest first. */
  view(): readonly FaultView[] {
    return this.#faults;
  }
}

function nameOf({ about, label }: SeenFault): string {
  return about ?? label;
}
