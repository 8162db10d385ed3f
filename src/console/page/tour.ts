/** Panel for the guided tour. Each step runs on the real cluster when the user clicks its button. */
import type { ConsoleView, TourView } from '../api.js';
import { button, byId, el, set } from './dom.js';

/** Interval between this browser tab's heartbeats. The server ends the guided tour when no tab sends any. */
const STAY_EVERY_MS = 3_000;

/** Requests that control the guided tour on the server. `page` is a random id for this browser tab. */
interface TourActions {
  perform(step: number, page: string): void;
  stay(page: string): void;
  leave(page: string): void;
}

export class TourPanel {
  readonly #root = byId('tour');
  readonly #open = byId('tour-open');
  readonly #page = Math.random().toString(36).slice(2);
  #saidMs = 0;
  #view: ConsoleView | undefined;
  /** Index of the tour step on screen. The user may not have run that step yet. */
  #step = 0;
  #shown = '';

  constructor(private readonly actions: TourActions) {
    window.addEventListener('pagehide', () => this.#leave());
    this.#open.addEventListener('click', () => this.#toggle());
    this.#root.addEventListener('keydown', (event) => {
      if (event.key === 'Escape') this.#toggle();
    });
  }

  show(view: ConsoleView): void {
    this.#view = view;
    set(this.#open, { hidden: !view.cluster.canCut });
    if (view.tour.isBusy && view.tour.step !== undefined) this.#step = view.tour.step;
    if (this.#root.hidden) return;
    this.#draw();
    // Send heartbeats on server updates, because browsers throttle timers in background tabs.
    if (!isTourRunning(view) || Date.now() - this.#saidMs < STAY_EVERY_MS) return;
    this.#saidMs = Date.now();
    this.actions.stay(this.#page);
  }

  #leave(): void {
    if (!this.#root.hidden && this.#view !== undefined && isTourRunning(this.#view)) this.actions.leave(this.#page);
  }

  #toggle(): void {
    this.#leave();
    set(this.#root, { hidden: !this.#root.hidden });
    set(this.#open, { 'aria-expanded': String(!this.#root.hidden) });
    this.#shown = '';
    if (this.#root.hidden) this.#open.focus();
    else this.#draw();
  }

  #draw(): void {
    const view = this.#view;
    if (view === undefined) return;
    const { tour, cluster, load } = view;
    const mayWrite = load.running || !cluster.isStandalone;
    const shown = JSON.stringify([tour, this.#step, mayWrite]);
    if (shown === this.#shown) return;
    const hadFocus = this.#shown === '' || this.#root.contains(document.activeElement);
    this.#shown = shown;
    this.#root.replaceChildren(this.#dots(tour), this.#story(tour), this.#facts(tour, mayWrite));
    if (hadFocus) this.#root.querySelector<HTMLElement>('.button.strong:not(:disabled)')?.focus();
  }

  #dots({ steps, isBusy }: TourView): HTMLElement {
    const dots = steps.map(({ title }, index) => {
      const at = { 'aria-current': index === this.#step ? 'step' : undefined, 'aria-label': `${index + 1}. ${title}` };
      return button(String(index + 1), () => this.#goTo(index), { class: 'dot', disabled: isBusy, ...at });
    });
    const close = button('Close', () => this.#toggle(), { class: 'button quiet' });
    return el('div', { class: 'dots' }, ...dots, close);
  }

  #story({ steps }: TourView): HTMLElement {
    const { title, lead } = steps[this.#step]!;
    const hint = 'Every step runs on this cluster. Closing the tour heals the network and restores the policy.';
    return el(
      'div',
      { class: 'story' },
      el('h2', {}, title),
      el('p', {}, lead),
      ...(this.#step === 0 ? [el('p', { class: 'hint' }, hint)] : []),
    );
  }

  #facts(tour: TourView, mayWrite: boolean): HTMLElement {
    if (!mayWrite) {
      const text = 'The tour writes keys. Turn on the demo load to run it.';
      return el('div', { class: 'facts' }, el('p', { class: 'hint' }, text));
    }
    const isDone = tour.step === this.#step && !tour.isBusy && tour.problem === undefined;
    const lines = tour.step === this.#step ? tour.facts : [];
    const list = lines.map(({ text, isWarning }) => el('li', { class: isWarning ? 'weak' : '' }, text));
    return el(
      'div',
      { class: 'facts', 'aria-live': 'polite' },
      ...(list.length > 0 ? [el('ul', {}, ...list)] : []),
      ...(tour.step === this.#step && tour.problem !== undefined ? [el('p', { class: 'weak' }, tour.problem)] : []),
      this.#button(tour, isDone),
    );
  }

  #button({ isBusy, steps }: TourView, isDone: boolean): HTMLElement {
    if (isBusy) return button('Running …', () => undefined, { class: 'button strong', disabled: true });
    if (!isDone)
      return button('Run step', () => this.actions.perform(this.#step, this.#page), { class: 'button strong' });
    if (this.#step === steps.length - 1) return button('Done', () => this.#toggle(), { class: 'button strong' });
    return button(`Next: ${steps[this.#step + 1]!.title}`, () => this.#goTo(this.#step + 1), {
      class: 'button strong',
    });
  }

  #goTo(step: number): void {
    this.#step = step;
    this.#draw();
  }
}

function isTourRunning({ tour }: ConsoleView): boolean {
  return tour.step !== undefined;
}
