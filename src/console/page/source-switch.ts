/** Selects the requests that the level table and the charts show. */
import type { ConsoleView } from '../api.js';
import { button, byId, setAttributes } from './dom.js';

/** `traffic` is every client's requests, measured at the nodes. `demo` is the demo load, measured at its clients. */
export type MetricsSource = 'traffic' | 'demo';

const LABELS = [
  ['traffic', 'All traffic'],
  ['demo', 'Demo load'],
] as const;

export class SourceSwitch {
  readonly #root = byId('source');
  readonly #buttons = new Map<MetricsSource, HTMLElement>();
  #chosen: MetricsSource = 'demo';

  constructor(changed: () => void) {
    for (const [source, label] of LABELS) {
      const choose = (): void => {
        this.#chosen = source;
        changed();
      };
      this.#buttons.set(source, button(label, choose));
    }
    this.#root.append(...this.#buttons.values());
  }

  /** Returns the source to show. There is a choice only while the demo load runs. */
  show({ load }: ConsoleView): MetricsSource {
    const shown = load.running ? this.#chosen : 'traffic';
    setAttributes(this.#root, { hidden: !load.running });
    for (const [source, element] of this.#buttons) setAttributes(element, { 'aria-pressed': String(source === shown) });
    return shown;
  }
}
