import type { Figure } from '../level-table-types.js';
import { el, setAttributes, setText } from './dom.js';

/** The latency axis is logarithmic. */
const AXIS_FROM_MS = 0.01;
const AXIS_TO_MS = 5_000;

/** A table cell with a bar, a number and a remark. */
export class Meter {
  readonly #bar = el('i', { class: 'bar' });
  readonly #medianMarker = el('i', { class: 'mark', hidden: true });
  readonly #valueLabel = el('b');
  readonly #remark = el('small', { class: 'remark' });
  readonly root;

  /** `caption` replaces the column header on narrow screens. */
  constructor(
    private readonly kind: 'latency' | 'share',
    column: string,
    caption: string,
  ) {
    this.root = el(
      'span',
      { class: `meter ${kind}`, role: 'cell', 'data-column': column },
      el('small', { class: 'caption' }, caption),
      el('span', { class: 'track', 'aria-hidden': 'true' }, this.#bar, this.#medianMarker),
      this.#valueLabel,
      ' ',
      this.#remark,
    );
  }

  show({ text, remark, value, p99, isEstimate = false }: Figure): void {
    setText(this.#valueLabel, text);
    setText(this.#remark, remark);
    this.root.classList.toggle('estimate', isEstimate);
    const isRange = this.kind === 'latency' && value !== undefined;
    const left = isRange ? latencyPosition(value) : 0;
    const width = isRange ? Math.max(0.012, latencyPosition(p99 ?? value) - left) : (value ?? 0);
    setAttributes(this.#medianMarker, { hidden: !isRange });
    this.#medianMarker.style.left = `${left * 100}%`;
    this.#bar.style.left = `${left * 100}%`;
    this.#bar.style.width = `${width * 100}%`;
  }
}

/** Returns the position of a latency on the axis, from 0 to 1. */
export function latencyPosition(ms: number): number {
  return Math.min(1, Math.max(0, Math.log(ms / AXIS_FROM_MS) / Math.log(AXIS_TO_MS / AXIS_FROM_MS)));
}
