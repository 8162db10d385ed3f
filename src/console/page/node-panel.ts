/** Panel with the details and fault controls of the selected node or zone. */
import type { ConsoleView, Control, NodeDisplayState, ProcessAction } from '../api.js';
import { button, byId, el } from './dom.js';

const INJECTED_LATENCY_MS = 200;

/** The selection in the cluster diagram. Empty if nothing is selected. */
export interface DiagramSelection {
  readonly node?: string;
  readonly zone?: string;
}

interface SelectionDetails {
  readonly target: { readonly node: string } | { readonly zone: string };
  readonly title: string;
  readonly facts: string;
  readonly nodes: readonly string[];
  readonly states: readonly NodeDisplayState[];
  readonly slowMs: number;
  readonly isStuttering: boolean;
  /** Whether all of the nodes run on the console's machine. */
  readonly canKill: boolean;
}

export class NodePanel {
  readonly #root = byId('picked');
  #renderedStateJson = '';

  constructor(private readonly act: (control: Control) => void) {}

  show(view: ConsoleView, picked: DiagramSelection): void {
    const subject = selectionDetailsOf(view, picked);
    const hint = hintOf(view);
    // Skip unchanged renders, so that buttons keep the focus.
    const shown = JSON.stringify([subject, view.apart, hint]);
    if (shown === this.#renderedStateJson) return;
    const active = document.activeElement;
    const focused = this.#root.contains(active) ? active?.textContent : undefined;
    this.#renderedStateJson = shown;
    this.#root.replaceChildren(
      ...(subject === undefined ? [el('p', { class: 'hint' }, hint)] : this.#renderDetails(subject, view)),
    );
    if (typeof focused !== 'string') return;
    const buttons = [...this.#root.querySelectorAll('button')];
    (buttons.find((one) => one.textContent === focused) ?? buttons[0])?.focus();
  }

  #renderDetails(subject: SelectionDetails, { cluster, apart }: ConsoleView): HTMLElement[] {
    return [
      el('p', { class: 'facts' }, el('strong', {}, subject.title), ` ${subject.facts}`),
      el(
        'p',
        { class: 'buttons' },
        ...(subject.canKill ? this.#processButtons(subject) : []),
        ...(subject.canKill && cluster.canCut ? this.#linkButtons(subject, apart) : []),
      ),
    ];
  }

  #linkButtons({ target, nodes, slowMs }: SelectionDetails, apart: readonly string[]): HTMLElement[] {
    const isApart = nodes.every((id) => apart.includes(id));
    const others = apart.filter((id) => !nodes.includes(id));
    return [
      button(slowMs > 0 ? 'Remove delay' : `Delay ${INJECTED_LATENCY_MS} ms`, () =>
        this.act({ do: 'slow', ...target, ms: slowMs > 0 ? 0 : INJECTED_LATENCY_MS }),
      ),
      button(isApart ? 'Reconnect' : 'Isolate', () =>
        this.act({ do: 'partition', apart: isApart ? others : [...others, ...nodes] }),
      ),
    ];
  }

  #processButtons({ target, states, isStuttering }: SelectionDetails): HTMLElement[] {
    if (states.includes('starting')) return [el('span', { class: 'hint' }, 'starting …')];
    const offer = (isOffered: boolean, label: string, action: ProcessAction, kind = ''): HTMLElement[] =>
      isOffered ? [button(label, () => this.act({ do: action, ...target }), { class: `button ${kind}` })] : [];
    const alive = states.filter((state) => state !== 'down');
    const hasUnpaused = alive.some((state) => state !== 'paused');
    return [
      ...offer(states.includes('down'), 'Restart', 'restart', 'strong'),
      ...offer(states.includes('paused') || isStuttering, 'Resume', 'resume', 'strong'),
      ...offer(hasUnpaused, 'Pause', 'pause'),
      ...offer(hasUnpaused && !isStuttering, 'Stutter', 'stutter'),
      ...offer(alive.length > 0, 'Kill', 'kill', 'danger'),
    ];
  }
}

function selectionDetailsOf(view: ConsoleView, picked: DiagramSelection): SelectionDetails | undefined {
  const zone = view.zones.find(({ name }) => name === picked.zone);
  if (zone !== undefined) {
    const { name, nodes, slowMs } = zone;
    const inside = view.nodes.filter(({ id }) => nodes.includes(id));
    const states = inside.map(({ state }) => state);
    const canKill = inside.every((node) => node.canKill);
    const isStuttering = inside.some((node) => node.isStuttering === true);
    return {
      target: { zone: name },
      title: `Zone ${name}`,
      facts: nodes.join(', '),
      nodes,
      states,
      slowMs,
      isStuttering,
      canKill,
    };
  }
  const node = view.nodes.find(({ id }) => id === picked.node);
  if (node === undefined) return undefined;
  const { id, address, pid, slowMs, inside, reason, state, isStuttering = false, canKill } = node;
  const facts = [address, pid === null ? undefined : `pid ${pid}`, inside, reason].filter(Boolean).join(' · ');
  return { target: { node: id }, title: id, facts, nodes: [id], states: [state], slowMs, isStuttering, canKill };
}

function hintOf({ cluster, zones, nodes }: ConsoleView): string {
  const subject = zones.length > 0 ? 'a zone or node' : 'a node';
  if (!cluster.canKill) return 'Click a node for details. Fault controls need a local cluster and its cluster file.';
  if (!nodes.every(({ canKill }) => canKill)) return 'Click a node for details. Only local nodes have fault controls.';
  if (!cluster.canCut)
    return `Click ${subject} to pause or kill it. To cut links, start the cluster with npm start or fulcrum up --chaos.`;
  const drag = zones.length > 0 ? '' : ' Drag a node outwards to isolate it.';
  return `Click a link to cut it, or ${subject} for more actions.${drag}`;
}
