/** The key browser's list: one page of the keys with a prefix. */
import type { NodeView } from '../api.js';
import type { KeyRow } from '../keys/key-api.js';
import { sendKeyRequest, errorText } from './api-client.js';
import { button, byId, el, setAttributes, setText } from './dom.js';
import { duration, plural } from './format.js';

export class KeyList {
  readonly #rows = byId('key-rows');
  readonly #status = byId('key-page');
  readonly #previousButton = byId('key-previous');
  readonly #nextButton = byId('key-next');
  #prefix = '';
  /** The cursors that led to the current page. Empty on the first page. */
  #cursors: readonly string[] = [];
  #nextCursor: string | undefined;
  #items: readonly KeyRow[] = [];
  #nowMs = Date.now();
  /** Counts requests, so that a late reply cannot replace a newer one. */
  #latestRequestId = 0;
  #isLoading = false;
  #clusterState = '';

  constructor(private readonly open: (key: string) => void) {
    const field = byId('key-prefix', HTMLInputElement);
    byId('key-open').addEventListener('click', () => (field.value === '' ? field.focus() : open(field.value)));
    byId('key-search').addEventListener('submit', (event) => {
      event.preventDefault();
      this.#prefix = field.value;
      void this.load([]);
    });
    this.#previousButton.addEventListener('click', () => void this.load(this.#cursors.slice(0, -1)));
    this.#nextButton.addEventListener('click', () => void this.load([...this.#cursors, this.#nextCursor!]));
  }

  /** Reloads the current page if the nodes' key counts or states have changed. An idle cluster is not scanned. */
  refresh(nodes: readonly NodeView[]): void {
    const clusterState = JSON.stringify(nodes.map(({ keys, state }) => [keys, state]));
    if (this.#isLoading || clusterState === this.#clusterState) return;
    this.#clusterState = clusterState;
    void this.load();
  }

  /** Loads a page, by default the current one. Shows an error instead of rejecting. */
  async load(cursors = this.#cursors): Promise<void> {
    const request = (this.#latestRequestId += 1);
    this.#isLoading = true;
    const page = await sendKeyRequest({ do: 'list', prefix: this.#prefix, cursor: cursors.at(-1) }).catch(errorText);
    if (request !== this.#latestRequestId) return;
    this.#isLoading = false;
    const hasFailed = typeof page === 'string';
    this.#cursors = cursors;
    this.#nextCursor = hasFailed ? undefined : page.nextCursor;
    this.#showItems(hasFailed ? [] : page.items);
    this.showTtls(this.#nowMs);
    setAttributes(this.#previousButton, { disabled: cursors.length === 0 });
    setAttributes(this.#nextButton, { disabled: this.#nextCursor === undefined });
    setAttributes(this.#status, { class: hasFailed ? 'problem' : 'hint' });
    setText(this.#status, hasFailed ? page : `Page ${cursors.length + 1}: ${plural(this.#items.length, 'key')}`);
  }

  showTtls(nowMs: number): void {
    this.#nowMs = nowMs;
    for (const [index, { expiresAtMs }] of this.#items.entries()) {
      const text = expiresAtMs === undefined ? 'none' : expiresAtMs > nowMs ? duration(expiresAtMs - nowMs) : 'expired';
      setText(this.#rows.children[index]!.lastElementChild!, text);
    }
  }

  #showItems(items: readonly KeyRow[]): void {
    if (JSON.stringify(items) === JSON.stringify(this.#items)) return;
    const focusedKey = this.#rows.querySelector(':focus')?.textContent;
    this.#items = items;
    this.#rows.replaceChildren(...items.map((item) => this.#rowOf(item)));
    const index = items.findIndex(({ key }) => key === focusedKey);
    this.#rows.querySelectorAll('button')[index]?.focus({ preventScroll: true });
  }

  #rowOf({ key, preview }: KeyRow): HTMLElement {
    const name = button(key, () => this.open(key), { class: 'key-link mono', title: key });
    return el('tr', {}, el('td', {}, name), el('td', { class: 'mono' }, preview), el('td'));
  }
}
