/** Form for the load generator's rate, read share and consistency level. */
import type { ConsoleView, LoadSettings } from '../api.js';
import { byId, el, setText } from './dom.js';

const LEVELS: readonly (readonly [value: LoadSettings['level'], label: string])[] = [
  ['EACH', 'all three levels'],
  ['ONE', 'ONE'],
  ['QUORUM', 'QUORUM'],
  ['ALL', 'ALL'],
];
/** The rate slider is logarithmic, from 5 to 2000 requests per second. */
const RATE_MIN = 5;
const RATE_MAX = 2_000;
const STEPS = 100;

export class LoadForm {
  readonly #running = el('input', { type: 'checkbox', id: 'load-running', role: 'switch' });
  readonly #rate = el('input', { type: 'range', min: 0, max: STEPS, id: 'load-rate' });
  readonly #reads = el('input', { type: 'range', min: 0, max: 100, step: 5, id: 'load-reads' });
  readonly #level = el(
    'select',
    { id: 'load-level' },
    ...LEVELS.map(([value, label]) => el('option', { value }, label)),
  );
  readonly #rateText = el('output', { for: 'load-rate' });
  readonly #readsText = el('output', { for: 'load-reads' });
  readonly #root = byId('load', HTMLFormElement);
  /** Number of settings updates in flight. */
  #changes = 0;

  /** `change` sends new settings and resolves when the server responds. */
  constructor(change: (settings: LoadSettings) => Promise<void>) {
    this.#root.append(
      el('label', { class: 'switch' }, this.#running, 'on'),
      el('label', {}, el('span', {}, 'rate'), this.#rate, this.#rateText),
      el('label', {}, el('span', {}, 'reads'), this.#reads, this.#readsText),
      el('label', {}, el('span', {}, 'level'), this.#level),
    );
    this.#root.addEventListener('submit', (event) => event.preventDefault());
    this.#root.addEventListener('input', () => this.#label(this.#settings()));
    this.#root.addEventListener('change', () => {
      this.#changes += 1;
      void change(this.#settings()).finally(() => (this.#changes -= 1));
    });
  }

  show({ load }: ConsoleView): void {
    // Do not overwrite the form while the user is editing it or an update is in flight.
    if (this.#changes > 0) return;
    if (this.#root.contains(document.activeElement) && document.activeElement !== this.#running) return;
    this.#running.checked = load.running;
    this.#rate.value = String(stepOf(load.ratePerSecond));
    this.#reads.value = String(load.readShare * 100);
    this.#level.value = load.level;
    this.#label(load);
  }

  #settings(): LoadSettings {
    return {
      running: this.#running.checked,
      ratePerSecond: rateOf(Number(this.#rate.value)),
      readShare: Number(this.#reads.value) / 100,
      level: this.#level.value as LoadSettings['level'],
    };
  }

  #label({ ratePerSecond, readShare }: LoadSettings): void {
    setText(this.#rateText, `${ratePerSecond} ops/s`);
    setText(this.#readsText, `${Math.round(readShare * 100)} %`);
  }
}

function rateOf(step: number): number {
  const rate = RATE_MIN * (RATE_MAX / RATE_MIN) ** (step / STEPS);
  const grain = rate < 50 ? 5 : rate < 500 ? 10 : 50;
  return Math.round(rate / grain) * grain;
}

function stepOf(rate: number): number {
  return Math.round((Math.log(rate / RATE_MIN) / Math.log(RATE_MAX / RATE_MIN)) * STEPS);
}
