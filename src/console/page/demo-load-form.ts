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
const RATE_SLIDER_STEPS = 100;

export class LoadForm {
  readonly #runningCheckbox = el('input', { type: 'checkbox', id: 'load-running', role: 'switch' });
  readonly #rateSlider = el('input', { type: 'range', min: 0, max: RATE_SLIDER_STEPS, id: 'load-rate' });
  readonly #readShareSlider = el('input', { type: 'range', min: 0, max: 100, step: 5, id: 'load-reads' });
  readonly #levelSelect = el(
    'select',
    { id: 'load-level' },
    ...LEVELS.map(([value, label]) => el('option', { value }, label)),
  );
  readonly #rateLabel = el('output', { for: 'load-rate' });
  readonly #readShareLabel = el('output', { for: 'load-reads' });
  readonly #root = byId('load', HTMLFormElement);
  /** Number of settings updates in flight. */
  #updatesInFlight = 0;

  /** `change` sends new settings and resolves when the server responds. */
  constructor(change: (settings: LoadSettings) => Promise<void>) {
    this.#root.append(
      el('label', { class: 'switch' }, this.#runningCheckbox, 'on'),
      el('label', {}, el('span', {}, 'rate'), this.#rateSlider, this.#rateLabel),
      el('label', {}, el('span', {}, 'reads'), this.#readShareSlider, this.#readShareLabel),
      el('label', {}, el('span', {}, 'level'), this.#levelSelect),
    );
    this.#root.addEventListener('submit', (event) => event.preventDefault());
    this.#root.addEventListener('input', () => this.#updateLabels(this.#settings()));
    this.#root.addEventListener('change', () => {
      this.#updatesInFlight += 1;
      void change(this.#settings()).finally(() => (this.#updatesInFlight -= 1));
    });
  }

  show({ load }: ConsoleView): void {
    // Do not overwrite the form while the user is editing it or an update is in flight.
    if (this.#updatesInFlight > 0) return;
    if (this.#root.contains(document.activeElement) && document.activeElement !== this.#runningCheckbox) return;
    this.#runningCheckbox.checked = load.running;
    this.#rateSlider.value = String(stepOf(load.ratePerSecond));
    this.#readShareSlider.value = String(load.readShare * 100);
    this.#levelSelect.value = load.level;
    this.#updateLabels(load);
  }

  #settings(): LoadSettings {
    return {
      running: this.#runningCheckbox.checked,
      ratePerSecond: rateOf(Number(this.#rateSlider.value)),
      readShare: Number(this.#readShareSlider.value) / 100,
      level: this.#levelSelect.value as LoadSettings['level'],
    };
  }

  #updateLabels({ ratePerSecond, readShare }: LoadSettings): void {
    setText(this.#rateLabel, `${ratePerSecond} ops/s`);
    setText(this.#readShareLabel, `${Math.round(readShare * 100)} %`);
  }
}

function rateOf(step: number): number {
  const rate = RATE_MIN * (RATE_MAX / RATE_MIN) ** (step / RATE_SLIDER_STEPS);
  const grain = rate < 50 ? 5 : rate < 500 ? 10 : 50;
  return Math.round(rate / grain) * grain;
}

function stepOf(rate: number): number {
  return Math.round((Math.log(rate / RATE_MIN) / Math.log(RATE_MAX / RATE_MIN)) * RATE_SLIDER_STEPS);
}
