/** Browser entry point: renders server updates in the panels and sends user actions to the server. */
import { byId, setText, set } from './dom.js';
import type { ConsoleView, Control, LinkView } from '../api.js';
import type { Policy } from '../../core/policy.js';
import { CanaryPanel } from './canary.js';
import { Charts } from './charts.js';
import { confirmed } from './confirm.js';
import { HealthSummary } from './health-summary.js';
import { KeyPanel } from './key-panel.js';
import { Levels } from './levels.js';
import { Lists } from './lists.js';
import { LoadForm } from './load.js';
import { NodePanel, type Picked } from './node-panel.js';
import { showNodeTable } from './node-table.js';
import { PolicySelector } from './policy-selector.js';
import { RingDiagram } from './ring.js';
import { control, errorText, hasToken, subscribeToConsole, takeToken } from './api-client.js';
import { SourceSwitch } from './source-switch.js';
import { TourPanel } from './tour.js';
import { ZoneDiagram } from './zone-diagram.js';

const TOAST_MS = 8_000;
const THEME_KEPT_AS = 'fulcrum-theme';

class Page {
  readonly #headline = new HealthSummary();
  readonly #ring = new RingDiagram({
    pick: (node) => this.#pick({ node }),
    toggleLink: (link) => this.#toggle(link),
    isolate: (apart) => this.#ask({ do: 'partition', apart }),
  });
  readonly #zones = new ZoneDiagram({ pick: (picked) => this.#pick(picked), toggleLink: (link) => this.#toggle(link) });
  readonly #picked = new NodePanel((what) => this.#do(what));
  readonly #quadrant = new PolicySelector((policy) => void this.#changePolicy(policy));
  readonly #load = new LoadForm((settings) => this.#ask({ do: 'load', settings }));
  readonly #source = new SourceSwitch(() => this.#redraw());
  readonly #keys = new KeyPanel();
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
  #selection: Picked = {};
  #toastTimer: number | undefined;

  start(): void {
    takeToken();
    this.#keys.start();
    startTheme(() => this.#charts.restyle());
    byId('heal').addEventListener('click', () => this.#do({ do: 'heal' }));
    subscribeToConsole({
      view: (view) => this.#show(view),
      seconds: (source, seconds) => this.#charts.add(source, seconds),
      connected: (isConnected) => this.#headline.connected(isConnected),
      notice: (text) => this.#toast(text),
    });
    if (!hasToken()) this.#toast('Read-only mode. To make changes, open the URL printed at startup, with its token.');
  }

  #show(view: ConsoleView): void {
    this.#view = view;
    this.#headline.show(view);
    this.#keys.show(view);
    document.body.classList.toggle('keys-only', !view.cluster.canMonitor);
    if (!view.cluster.canMonitor) return;
    this.#ring.show(view, this.#selection.node);
    this.#zones.show(view, this.#selection);
    showNodeTable(view);
    this.#picked.show(view, this.#selection);
    this.#quadrant.show(view);
    this.#load.show(view);
    const source = this.#source.show(view);
    this.#levels.show(view, source);
    this.#charts.show(view, source);
    this.#lists.show(view);
    this.#canary.show(view);
    this.#tour.show(view);
  }

  #redraw(): void {
    if (this.#view !== undefined) this.#show(this.#view);
  }

  #pick(picked: Picked): void {
    const isSame = picked.node === this.#selection.node && picked.zone === this.#selection.zone;
    this.#selection = isSame ? {} : picked;
    this.#redraw();
  }

  #toggle({ a, b, fault }: LinkView): void {
    if (this.#view?.cluster.canCut !== true) return;
    const ends = this.#view.zones.length > 0 ? { zone: a, otherZone: b } : { a, b };
    this.#do({ do: fault === undefined ? 'cut' : 'mend', ...ends });
  }

  /** A standalone console may show a production cluster, where one stray click must not weaken the guarantees. */
  async #changePolicy(policy: Policy): Promise<void> {
    const question = `Change the policy to ${policy}? This affects every client of the cluster.`;
    if (this.#view?.cluster.isStandalone === false || (await confirmed(question, 'Change policy')))
      this.#do({ do: 'policy', policy });
  }

  #do(what: Control): void {
    void this.#ask(what);
  }

  /** Sends an action to the server and shows any error as a toast. Never rejects. */
  #ask(what: Control): Promise<void> {
    set(document.body, { 'aria-busy': 'true' });
    return control(what)
      .catch((error: unknown) => this.#toast(errorText(error)))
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
