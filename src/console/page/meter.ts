import { el, set, setText } from './dom.js';
import { percent } from './format.js';

/** A table cell with a bar, a number and a remark. */
export class Meter {
  readonly #bar = el('i', { class: 'bar' });
  readonly #mark = el('i', { class: 'mark' });
  readonly #ghost = el('i', { class: 'ghost', hidden: true });
  readonly #would = el('small', { class: 'would' });
  readonly #number = el('b');
  readonly #remark = el('small');
  readonly root;

  /** `caption` replaces the column header on narrow screens. */
  constructor(kind: 'latency' | 'share', caption: string) {
    const track = el(
      'span',
      { class: 'track', 'aria-hidden': 'true' },
      this.#bar,
      this.#ghost,
      ...(kind === 'latency' ? [this.#mark] : []),
    );
    this.root = el(
      'span',
      { class: `meter ${kind}`, role: 'cell' },
      el('small', { class: 'caption' }, caption),
      track,
      this.#number,
      ' ',
      this.#remark,
      this.#would,
    );
  }

  range(from: number | undefined, to: number | undefined, text: string, remark: string): void {
    const isKnown = from !== undefined && to !== undefined;
    this.#bar.style.left = `${(from ?? 0) * 100}%`;
    this.#bar.style.width = isKnown ? `${Math.max(0.012, to - from) * 100}%` : '0';
    this.#mark.style.left = `${(from ?? 0) * 100}%`;
    set(this.#mark, { hidden: !isKnown });
    setText(this.#number, text);
    setText(this.#remark, remark);
  }

  /** Draws an estimated value as an outline over the bar that shows the measured value. */
  ghost(from: number | undefined, to: number | undefined, text: string): void {
    const isKnown = from !== undefined && to !== undefined;
    set(this.#ghost, { hidden: !isKnown || to === 0 });
    setText(this.#would, text);
    if (!isKnown) return;
    this.#ghost.style.left = `${from * 100}%`;
    this.#ghost.style.width = `${Math.max(0.03, to - from) * 100}%`;
  }

  unknown(reason: string): void {
    this.fill(undefined, reason, 'unknown');
  }

  fill(part: number | undefined, remark: string, text = percent(part)): void {
    this.#bar.style.width = `${(part ?? 0) * 100}%`;
    setText(this.#number, text);
    setText(this.#remark, remark);
  }
}
