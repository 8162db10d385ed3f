/** Policy selector: the four PACELC policies in a 2×2 grid. */
import type { Policy } from '../../core/policy.js';
import type { ConsoleView } from '../api.js';
import { button, byId, el, setText, setAttributes } from './dom.js';

/** Rows choose the behaviour during a partition (PC or PA), columns the behaviour otherwise (EL or EC). */
const COLUMNS = ['latency', 'consistency'] as const;
const ROWS: readonly { readonly side: string; readonly policies: readonly [Policy, Policy] }[] = [
  { side: 'In a partition, the minority side rejects requests', policies: ['PC/EL', 'PC/EC'] },
  { side: 'In a partition, every side accepts requests', policies: ['PA/EL', 'PA/EC'] },
];

export class PolicySelector {
  readonly #note = byId('policy-note');
  readonly #policyButtons = new Map<Policy, HTMLButtonElement>();
  /** Names the nodes that run each policy, while they disagree. */
  readonly #nodeLists = new Map<Policy, HTMLElement>();

  constructor(choose: (policy: Policy) => void) {
    const root = byId('quadrant');
    for (const { side, policies } of ROWS) {
      root.append(el('span', { class: 'axis' }, side));
      for (const [index, policy] of policies.entries()) {
        const cell = button('', () => choose(policy), { class: 'choice', role: 'radio', 'data-policy': policy });
        setAttributes(cell, { 'aria-label': `${policy}. ${side}. Else ${COLUMNS[index]!}` });
        const nodeList = el('b', { hidden: true });
        cell.append(el('strong', {}, policy), el('span', {}, `else ${COLUMNS[index]!}`), nodeList);
        this.#nodeLists.set(policy, nodeList);
        this.#policyButtons.set(policy, cell);
        root.append(cell);
      }
    }
    root.addEventListener('keydown', (event) => this.#moveFocus(event));
  }

  show(view: ConsoleView): void {
    const { policy: newest, policyDiffers, nodesByPolicy } = view.cluster;
    for (const [policy, cell] of this.#policyButtons) {
      const ids = policyDiffers ? nodesByPolicy[policy] : undefined;
      setAttributes(cell, {
        'aria-checked': String(policy === newest && !policyDiffers),
        tabindex: policy === (newest ?? ROWS[0]!.policies[0]) ? 0 : -1,
      });
      cell.classList.toggle('partial', ids !== undefined);
      setAttributes(this.#nodeLists.get(policy)!, { hidden: ids === undefined });
      setText(this.#nodeLists.get(policy)!, ids === undefined ? '' : `on ${ids.join(', ')}`);
    }
    setText(this.#note, noteOf(view));
  }

  /** Arrow keys only move the focus. Selecting needs Enter or Space, because a policy change is expensive. */
  #moveFocus(event: KeyboardEvent): void {
    const cells = [...this.#policyButtons.values()];
    const at = cells.indexOf(document.activeElement as HTMLButtonElement);
    const step = { ArrowLeft: at % 2 === 1 ? -1 : 0, ArrowRight: at % 2 === 0 ? 1 : 0, ArrowUp: -2, ArrowDown: 2 }[
      event.key
    ];
    const next = step === undefined || at < 0 ? undefined : cells[at + step];
    if (next === undefined) return;
    event.preventDefault();
    next.focus();
  }
}

function noteOf({ cluster: { policy, settling, policyDiffers, nodesByPolicy }, nodes }: ConsoleView): string {
  if (policy === null) return 'unknown: no node answers';
  if (settling) return 'policy is changing: requests are not linearizable yet';
  if (policyDiffers) return 'the nodes disagree: choose one to tell them all';
  const known = Object.values(nodesByPolicy).flat();
  const unknown = nodes.map(({ id }) => id).filter((id) => !known.includes(id));
  return known.length > 0 && unknown.length > 0 ? `unknown on ${unknown.join(', ')}: no answer` : '';
}
