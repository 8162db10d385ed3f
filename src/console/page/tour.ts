/** Panel for the guided tour. Each step runs on the real cluster when the user clicks its button. */
import type { ConsoleView, TourView } from '../api.js';
import { button, byId, el, setAttributes } from './dom.js';

/** Interval between this browser tab's heartbeats. The server ends the guided tour when no tab sends any. */
const HEARTBEAT_INTERVAL_MS = 3_000;

/** Requests that control the guided tour on the server. `page` is a random id for this browser tab. */
interface TourActions {
  perform(step: number, page: string): void;
  stay(page: string): void;
  leave(page: string): void;
}

export class TourPanel {
  readonly #root = byId('tour');
  readonly #openButton = byId('tour-open');
  readonly #tabId = Math.random().toString(36).slice(2);
  #lastHeartbeatAtMs = 0;
  #view: ConsoleView | undefined;
  /** Index of the tour step on screen. The user may not have run that step yet. */
  #step = 0;
  #renderedStateJson = '';

  constructor(private readonly actions: TourActions) {
    window.addEventListener('pagehide', () => this.#leave());
    this.#openButton.addEventListener('click', () => this.#toggle());
    this.#root.addEventListener('keydown', (event) => {
      if (event.key === 'Escape') this.#toggle();
    });
  }

  show(view: ConsoleView): void {
    this.#view = view;
    setAttributes(this.#openButton, { hidden: !view.cluster.canCut });
    if (view.tour.isBusy && view.tour.step !== undefined) this.#step = view.tour.step;
    if (this.#root.hidden) return;
    this.#draw();
    // Send heartbeats on server updates, because browsers throttle timers in background tabs.
    if (!isTourRunning(view) || Date.now() - this.#lastHeartbeatAtMs < HEARTBEAT_INTERVAL_MS) return;
    this.#lastHeartbeatAtMs = Date.now();
    this.actions.stay(this.#tabId);
  }

  #leave(): void {
    if (!this.#root.hidden && this.#view !== undefined && isTourRunning(this.#view)) this.actions.leave(this.#tabId);
  }

  #toggle(): void {
    this.#leave();
    setAttributes(this.#root, { hidden: !this.#root.hidden });
    setAttributes(this.#openButton, { 'aria-expanded': String(!this.#root.hidden) });
    this.#renderedStateJson = '';
    if (this.#root.hidden) this.#openButton.focus();
    else this.#draw();
  }

  #draw(): void {
    const view = this.#view;
    if (view === undefined) return;
    const { tour, cluster, load } = view;
    const mayWrite = load.running || !cluster.isStandalone;
    const shown = JSON.stringify([tour, this.#step, mayWrite]);
    if (shown === this.#renderedStateJson) return;
    const hadFocus = this.#renderedStateJson === '' || this.#root.contains(document.activeElement);
    this.#renderedStateJson = shown;
    this.#root.replaceChildren(
      this.#renderStepButtons(tour),
      this.#renderStepIntro(tour),
      this.#renderStepResults(tour, mayWrite),
    );
    if (hadFocus) this.#root.querySelector<HTMLElement>('.button.strong:not(:disabled)')?.focus();
  }

  #renderStepButtons({ steps, isBusy }: TourView): HTMLElement {
    const dots = steps.map(({ title }, index) => {
      const at = { 'aria-current': index === this.#step ? 'step' : undefined, 'aria-label': `${index + 1}. ${title}` };
      return button(String(index + 1), () => this.#goTo(index), { class: 'dot', disabled: isBusy, ...at });
    });
    const close = button('Close', () => this.#toggle(), { class: 'button quiet' });
    return el('div', { class: 'dots' }, ...dots, close);
  }

  #renderStepIntro({ steps }: TourView): HTMLElement {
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

  #renderStepResults(tour: TourView, mayWrite: boolean): HTMLElement {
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
      this.#renderMainButton(tour, isDone),
    );
  }

  #renderMainButton({ isBusy, steps }: TourView, isDone: boolean): HTMLElement {
    if (isBusy) return button('Running …', () => undefined, { class: 'button strong', disabled: true });
    if (!isDone)
      return button('Run step', () => this.actions.perform(this.#step, this.#tabId), { class: 'button strong' });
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
