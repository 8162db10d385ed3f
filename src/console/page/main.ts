/** Browser entry point: renders server updates in the panels and sends user actions to the server. */
import { byId, setText, setAttributes } from './dom.js';
import type { ConsoleView, Control, LinkView } from '../api.js';
import type { Policy } from '../../core/policy.js';
import { CanaryPanel } from './canary.js';
import { Charts } from './charts.js';
import { askConfirmation } from './confirm.js';
import { HealthSummary } from './health-summary.js';
import { KeyPanel } from './key-panel.js';
import { LevelTablePanel } from './levels.js';
import { EventAndConflictLists } from './event-and-conflict-lists.js';
import { LoadForm } from './demo-load-form.js';
import { NodePanel, type DiagramSelection } from './node-panel.js';
import { showNodeTable } from './node-table.js';
import { PolicySelector } from './policy-selector.js';
import { RingDiagram } from './ring.js';
import { sendControl, errorText, hasToken, subscribeToConsole, storeTokenFromUrl } from './api-client.js';
import { SourceSwitch } from './source-switch.js';
import { SpikePanel } from './spike-panel.js';
import { TourPanel } from './tour.js';
import { ZoneDiagram } from './zone-diagram.js';

const TOAST_MS = 8_000;
const THEME_STORAGE_KEY = 'fulcrum-theme';

class Page {
  readonly #healthSummary = new HealthSummary();
  readonly #ring = new RingDiagram({
    pick: (node) => this.#pick({ node }),
    toggleLink: (link) => this.#toggleLink(link),
    isolate: (apart) => this.#sendAction({ do: 'partition', apart }),
  });
  readonly #zones = new ZoneDiagram({
    pick: (picked) => this.#pick(picked),
    toggleLink: (link) => this.#toggleLink(link),
  });
  readonly #nodePanel = new NodePanel((what) => this.#sendActionInBackground(what));
  readonly #policySelector = new PolicySelector((policy) => void this.#changePolicy(policy));
  readonly #loadForm = new LoadForm((settings) => this.#sendAction({ do: 'load', settings }));
  readonly #spike = new SpikePanel(() => void this.#startSpike());
  readonly #sourceSwitch = new SourceSwitch(() => this.#redraw());
  readonly #keyPanel = new KeyPanel();
  readonly #levels = new LevelTablePanel();
  readonly #charts = new Charts();
  readonly #lists = new EventAndConflictLists();
  readonly #canary = new CanaryPanel();
  readonly #tour = new TourPanel({
    perform: (step, page) => this.#sendActionInBackground({ do: 'tour', step, page }),
    leave: (page) => this.#sendActionInBackground({ do: 'tour-leave', page }),
    // Ignore failed heartbeats: the header already reports a lost connection.
    stay: (page) => void sendControl({ do: 'tour-stay', page }).catch(() => undefined),
  });
  #view: ConsoleView | undefined;
  #selection: DiagramSelection = {};
  #toastTimer: number | undefined;

  start(): void {
    storeTokenFromUrl();
    this.#keyPanel.start();
    startTheme(() => this.#charts.restyle());
    byId('heal').addEventListener('click', () => this.#sendActionInBackground({ do: 'heal' }));
    subscribeToConsole({
      view: (view) => this.#show(view),
      seconds: (source, seconds) => this.#charts.add(source, seconds),
      connected: (isConnected) => this.#healthSummary.connected(isConnected),
      notice: (text) => this.#toast(text),
    });
    if (!hasToken()) this.#toast('Read-only mode. To make changes, open the URL printed at startup, with its token.');
  }

  #show(view: ConsoleView): void {
    this.#view = view;
    this.#healthSummary.show(view);
    this.#keyPanel.show(view);
    document.body.classList.toggle('keys-only', !view.cluster.canMonitor);
    if (!view.cluster.canMonitor) return;
    this.#ring.show(view, this.#selection.node);
    this.#zones.show(view, this.#selection);
    showNodeTable(view);
    this.#nodePanel.show(view, this.#selection);
    this.#policySelector.show(view);
    this.#loadForm.show(view);
    this.#spike.show(view);
    const source = this.#sourceSwitch.show(view);
    this.#levels.show(view, source);
    this.#charts.show(view, source);
    this.#lists.show(view);
    this.#canary.show(view);
    this.#tour.show(view);
  }

  #redraw(): void {
    if (this.#view !== undefined) this.#show(this.#view);
  }

  #pick(picked: DiagramSelection): void {
    const isSame = picked.node === this.#selection.node && picked.zone === this.#selection.zone;
    this.#selection = isSame ? {} : picked;
    this.#redraw();
  }

  #toggleLink({ a, b, fault }: LinkView): void {
    if (this.#view?.cluster.canCut !== true) return;
    const ends = this.#view.zones.length > 0 ? { zone: a, otherZone: b } : { a, b };
    this.#sendActionInBackground({ do: fault === undefined ? 'cut' : 'mend', ...ends });
  }

  #changePolicy(policy: Policy): Promise<void> {
    const question = `Change the policy to ${policy}? This affects every client of the cluster.`;
    return this.#sendIfConfirmed({ do: 'policy', policy }, question, 'Change policy');
  }

  #startSpike(): Promise<void> {
    const question = 'Overload the cluster for about 40 seconds? This slows every client of the cluster.';
    return this.#sendIfConfirmed({ do: 'spike' }, question, 'Start spike');
  }

  /** A standalone console asks first, because it may show a production cluster, where a stray click must do no harm. */
  async #sendIfConfirmed(what: Control, question: string, action: string): Promise<void> {
    if (this.#view?.cluster.isStandalone === false || (await askConfirmation(question, action)))
      this.#sendActionInBackground(what);
  }

  #sendActionInBackground(what: Control): void {
    void this.#sendAction(what);
  }

  /** Sends an action to the server and shows any error as a toast. Never rejects. */
  #sendAction(what: Control): Promise<void> {
    setAttributes(document.body, { 'aria-busy': 'true' });
    return sendControl(what)
      .catch((error: unknown) => this.#toast(errorText(error)))
      .finally(() => setAttributes(document.body, { 'aria-busy': undefined }));
  }

  #toast(text: string): void {
    const toast = byId('toast');
    setText(toast, text);
    setAttributes(toast, { hidden: false });
    clearTimeout(this.#toastTimer);
    this.#toastTimer = setTimeout(() => setAttributes(toast, { hidden: true }), TOAST_MS);
  }
}

/** Follows the system's light or dark theme until the user picks one. */
function startTheme(changed: () => void): void {
  const kept = localStorage.getItem(THEME_STORAGE_KEY);
  const system = matchMedia('(prefers-color-scheme: dark)');
  if (kept === 'light' || kept === 'dark') document.documentElement.dataset['theme'] = kept;
  byId('theme').addEventListener('click', () => {
    const isDark = (document.documentElement.dataset['theme'] ?? (system.matches ? 'dark' : 'light')) === 'dark';
    const next = isDark ? 'light' : 'dark';
    document.documentElement.dataset['theme'] = next;
    localStorage.setItem(THEME_STORAGE_KEY, next);
    changed();
  });
  system.addEventListener('change', changed);
}

new Page().start();
