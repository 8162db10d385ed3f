/** The SVG elements for a node and a link, shared by the ring and zone diagrams. */
import type { LinkView, NodeView } from '../api.js';
import { set, setText, svg } from './dom.js';
import { milliseconds } from './format.js';
import { NODE_RADIUS, type Point } from './ring-geometry.js';

const STATES: Readonly<Record<NodeView['state'], string>> = {
  up: 'up',
  'not-ready': 'cut off',
  learning: 'learning',
  joining: 'joining',
  paused: 'paused',
  silent: 'silent',
  down: 'down',
  starting: 'starting',
};

export class NodeMark {
  readonly #name;
  readonly #state = svg('text', { class: 'state', y: 13 });
  readonly root;

  constructor(id: string) {
    this.#name = svg('text', { class: 'name', y: 5 }, id);
    // Shrink a long name to fit the circle.
    if (id.length > 5) this.#name.style.fontSize = `${Math.max(7, 88 / id.length)}px`;
    this.root = svg(
      'g',
      { class: 'node', role: 'button', tabindex: 0, 'data-node': id },
      svg('circle', { class: 'halo', r: NODE_RADIUS + 6 }),
      svg('circle', { class: 'body', r: NODE_RADIUS }),
      this.#name,
      this.#state,
    );
  }

  show({ id, state, slowMs }: NodeView, isPicked: boolean, isApart: boolean): void {
    const text = state !== 'up' ? STATES[state] : slowMs > 0 ? `+${slowMs} ms` : '';
    set(this.root, {
      class: `node ${state}${isPicked ? ' picked' : ''}${isApart ? ' apart' : ''}`,
      'aria-pressed': String(isPicked),
      'aria-label': `Node ${id}: ${STATES[state]}${isApart ? ', isolated' : ''}`,
    });
    set(this.#name, { y: text === '' ? 5 : -1 });
    setText(this.#state, text);
  }

  moveTo({ x, y }: Point): void {
    this.root.style.transform = `translate(${x}px, ${y}px)`;
  }
}

export class LinkMark {
  readonly #line = svg('line', { class: 'line' });
  readonly #touch = svg('line', { class: 'touch' });
  readonly #label = svg('text', { class: 'label' });
  readonly root = svg('g', { class: 'link', role: 'button', tabindex: 0 }, this.#line, this.#touch, this.#label);

  show({ a, b, state, roundTripMs, fault = '' }: LinkView, canCut: boolean): void {
    const text = { up: milliseconds(roundTripMs), cut: `✕ ${fault}`, hurt: fault, lost: 'unreachable' }[state];
    const action = fault === '' ? ' Cut link' : ' Restore link';
    set(this.root, {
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
    for (const line of [this.#line, this.#touch]) set(line, { x1: from.x, y1: from.y, x2: to.x, y2: to.y });
    set(this.#label, { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 + 4 });
  }
}
