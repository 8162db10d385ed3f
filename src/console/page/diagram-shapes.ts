/** The SVG elements for a node and a link, shared by the ring and zone diagrams. */
import type { LinkView, NodeView } from '../api.js';
import { setAttributes, setText, svg } from './dom.js';
import { milliseconds } from './format.js';
import { NODE_RADIUS, type Point } from './ring-geometry.js';

const NODE_STATE_LABELS: Readonly<Record<NodeView['state'], string>> = {
  up: 'up',
  'not-ready': 'cut off',
  learning: 'learning',
  joining: 'joining',
  paused: 'paused',
  silent: 'silent',
  down: 'down',
  starting: 'starting',
};

export class NodeShape {
  readonly #nameLabel;
  readonly #stateLabel = svg('text', { class: 'state', y: 13 });
  readonly root;

  constructor(id: string) {
    this.#nameLabel = svg('text', { class: 'name', y: 5 }, id);
    // Shrink a long name to fit the circle.
    if (id.length > 5) this.#nameLabel.style.fontSize = `${Math.max(7, 88 / id.length)}px`;
    this.root = svg(
      'g',
      { class: 'node', role: 'button', tabindex: 0, 'data-node': id },
      svg('circle', { class: 'halo', r: NODE_RADIUS + 6 }),
      svg('circle', { class: 'body', r: NODE_RADIUS }),
      this.#nameLabel,
      this.#stateLabel,
    );
  }

  show({ id, state, slowMs, isSlow = false }: NodeView, isPicked: boolean, isApart: boolean): void {
    const label = state === 'up' && isSlow ? 'slow' : NODE_STATE_LABELS[state];
    const text = label !== 'up' ? label : slowMs > 0 ? `+${slowMs} ms` : '';
    setAttributes(this.root, {
      class: `node ${state}${isSlow ? ' slow' : ''}${isPicked ? ' picked' : ''}${isApart ? ' apart' : ''}`,
      'aria-pressed': String(isPicked),
      'aria-label': `Node ${id}: ${label}${isApart ? ', isolated' : ''}`,
    });
    setAttributes(this.#nameLabel, { y: text === '' ? 5 : -1 });
    setText(this.#stateLabel, text);
  }

  moveTo({ x, y }: Point): void {
    this.root.style.transform = `translate(${x}px, ${y}px)`;
  }
}

export class LinkShape {
  readonly #line = svg('line', { class: 'line' });
  readonly #hitArea = svg('line', { class: 'touch' });
  readonly #label = svg('text', { class: 'label' });
  readonly root = svg('g', { class: 'link', role: 'button', tabindex: 0 }, this.#line, this.#hitArea, this.#label);

  show({ a, b, state, roundTripMs, fault = '' }: LinkView, canCut: boolean): void {
    const text = {
      up: milliseconds(roundTripMs),
      cut: `✕ ${fault}`,
      hurt: fault,
      lost: 'unreachable',
      unknown: 'unknown',
    }[state];
    const action = fault === '' ? ' Cut link' : ' Restore link';
    setAttributes(this.root, {
      class: `link ${state}`,
      'data-link': `${a}-${b}`,
      'aria-pressed': String(fault !== ''),
      'aria-label': `Link ${a} to ${b}: ${text}.${canCut ? action : ''}`,
      'aria-disabled': canCut ? undefined : 'true',
      tabindex: canCut ? 0 : undefined,
    });
    setText(this.#label, text);
  }

  moveTo({ from, to }: { readonly from: Point; readonly to: Point }): void {
    for (const line of [this.#line, this.#hitArea]) setAttributes(line, { x1: from.x, y1: from.y, x2: to.x, y2: to.y });
    setAttributes(this.#label, { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 + 4 });
  }
}
