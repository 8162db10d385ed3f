/** Panels for the event feed and the conflict ledger. */
import type { ConflictView, ConsoleView, EventView } from '../api.js';
import { fetchState, hasToken } from './api-client.js';
import { byId, el, setText } from './dom.js';
import { ago, plural } from './format.js';

const RECENT_SHOWN = 10;
const MARKS: Readonly<Record<EventView['kind'], string>> = {
  answer: '✓',
  weak: '◐',
  stale: '↺',
  error: '✕',
  operator: '›',
};

export class Lists {
  readonly #recent = byId('recent');
  readonly #ledger = byId('ledger');
  readonly #count = byId('ledger-count');
  /** The ledger with its keys and values, and the hidden form of it that the event stream last sent. */
  #revealed: readonly ConflictView[] | undefined;
  #hidden = '';

  show({ recent, conflicts, conflictCount, nowMs }: ConsoleView): void {
    // Freeze the list while it has the pointer or the focus, so that the user can read and select text.
    if (!this.#recent.matches(':hover, :focus-within')) {
      const lines = recent.slice(0, RECENT_SHOWN).map((one) => eventItem(one, nowMs));
      this.#recent.replaceChildren(
        ...(lines.length > 0
          ? lines
          : [el('li', { class: 'hint' }, 'Operator actions and demo requests appear here.')]),
      );
    }
    setText(this.#count, conflictCount === 0 ? '' : plural(conflictCount, 'entry').replace('entrys', 'entries'));
    this.#reveal(conflicts);
    const entries = (this.#revealed ?? conflicts).map((one) => conflict(one, nowMs));
    const empty = el('li', { class: 'hint' }, 'No acknowledged write has been lost in a conflict.');
    this.#ledger.replaceChildren(...(entries.length > 0 ? entries : [empty]));
  }

  /** Fetches the ledger with the token whenever it changes. After a failure, the next update tries again. */
  #reveal(conflicts: readonly ConflictView[]): void {
    const hidden = JSON.stringify(conflicts);
    if (hidden === this.#hidden || !hasToken()) return;
    this.#hidden = hidden;
    fetchState().then(
      (view) => (this.#revealed = view.conflicts),
      () => (this.#hidden = ''),
    );
  }
}

function eventItem({ kind, level, text, times, atMs }: EventView, nowMs: number): HTMLElement {
  const [what = '', ...rest] = text.split(': ');
  const description = rest.join(': ');
  return el(
    'li',
    { class: `${kind}${level === undefined ? '' : ` level-${level}`}` },
    el('i', { 'aria-hidden': 'true' }, MARKS[kind]),
    el('span', {}, el('strong', {}, what), description === '' ? '' : `  ${description}`),
    el('small', {}, times > 1 ? `× ${times}` : ago(nowMs - atMs)),
  );
}

function conflict({ key, lost, kept, certainty, atMs }: ConflictView, nowMs: number): HTMLElement {
  return el(
    'li',
    {},
    el('strong', {}, key),
    el('span', {}, el('s', {}, lost), ' lost to ', el('b', {}, kept)),
    el('small', {}, `${certainty} conflict, ${ago(nowMs - atMs)}`),
  );
}
