/** Browser entry point: renders server updates in the panels and sends user actions to the server. */
import { byId, setText, set } from './dom.js';
import type { ConsoleView, Control, LinkView } from '../api.js';
import { CanaryPanel } from './canary.js';
import { Charts } from './charts.js';
import { HealthSummary } from './health-summary.js';
import { Levels } from './levels.js';
import { Lists } from './lists.js';
import { LoadForm } from './load.js';
import { NodePanel } from './node-panel.js';
import { PolicySelector } from './policy-selector.js';
import { RingDiagram } from './ring.js';
import { control, hasToken, subscribeToConsole, takeToken } from './api-client.js';
import { TourPanel } from './tour.js';

const TOAST_MS = 8_000;
const THEME_KEPT_AS = 'fulcrum-theme';

class Page {
  readonly #headline = new HealthSummary();
  readonly #ring = new RingDiagram({
    pick: (node) => this.#pick(node),
    toggleLink: (link) => this.#toggle(link),
    isolate: (apart) => this.#ask({ do: 'partition', apart }),
  });
  readonly #picked = new NodePanel((what) => this.#do(what));
  readonly #quadrant = new PolicySelector((policy) => this.#do({ do: 'policy', policy }));
  readonly #load = new LoadForm((settings) => this.#ask({ do: 'load', settings }));
  readonly #levels = new Levels();
  readonly #charts = new Charts();
  readonly #lists = new Lists();
  readonly #canary = new CanaryPanel();
  readonly #tour = new TourPanel({
    perform: (step, page) => this.#do({ do: 'tour', step, page }),
    leave: (page) => this.#do({ do: 'tour-leave', page }),
    // Ignore failed heartbeats: the header already reports a lost connection.
    stay: (page) => void control({ do: 'tour-stay', page }).catch(() => undefined),
  });
  #view: ConsoleView | undefined;
  #node: string | undefined;
  #toastTimer: number | undefined;

  start(): void {
    takeToken();
    startTheme(() => this.#charts.restyle());
    byId('heal').addEventListener('click', () => this.#do({ do: 'heal' }));
    subscribeToConsole({
      view: (view) => this.#show(view),
      seconds: (seconds) => this.#charts.add(seconds),
      connected: (isConnected) => this.#headline.connected(isConnected),
      notice: (text) => this.#toast(text),
    });
    if (!hasToken()) this.#toast('Read-only mode. To make changes, open the URL printed at startup, with its token.');
  }

  #show(view: ConsoleView): void {
    this.#view = view;
    this.#headline.show(view);
    this.#ring.show(view, this.#node);
    this.#picked.show(view, this.#node);
    this.#quadrant.show(view);
    this.#load.show(view);
    this.#levels.show(view);
    this.#charts.show(view);
    this.#lists.show(view);
    this.#canary.show(view);
    this.#tour.show(view);
  }

  #pick(node: string): void {
    this.#node = this.#node === node ? undefined : node;
    if (this.#view !== undefined) this.#show(this.#view);
  }

  #toggle({ a, b, fault }: LinkView): void {
    this.#do({ do: fault === undefined ? 'cut' : 'mend', a, b });
  }

  #do(what: Control): void {
    void this.#ask(what);
  }

  /** Sends an action to the server and shows any error as a toast. Never rejects. */
  #ask(what: Control): Promise<void> {
    set(document.body, { 'aria-busy': 'true' });
    return control(what)
      .catch((error: unknown) => this.#toast(error instanceof Error ? error.message : String(error)))
      .finally(() => set(document.body, { 'aria-busy': undefined }));
  }

  #toast(text: string): void {
    const toast = byId('toast');
    setText(toast, text);
    set(toast, { hidden: false });
    clearTimeout(this.#toastTimer);
    this.#toastTimer = setTimeout(() => set(toast, { hidden: true }), TOAST_MS);
  }
}

/** Follows the system's light or dark theme until the user picks one. */
function startTheme(changed: () => void): void {
  const kept = localStorage.getItem(THEME_KEPT_AS);
  const system = matchMedia('(prefers-color-scheme: dark)');
  if (kept === 'light' || kept === 'dark') document.documentElement.dataset['theme'] = kept;
  byId('theme').addEventListener('click', () => {
    const isDark = (document.documentElement.dataset['theme'] ?? (system.matches ? 'dark' : 'light')) === 'dark';
    const next = isDark ? 'light' : 'dark';
    document.documentElement.dataset['theme'] = next;
    localStorage.setItem(THEME_KEPT_AS, next);
    changed();
  });
  system.addEventListener('change', changed);
}

new Page().start();
