/** Panels for the event feed and the conflict ledger. */
import type { ConflictView, ConsoleView, EventView } from '../api.js';
import { fetchState, hasToken } from './api-client.js';
import { byId, el, setText } from './dom.js';
import { ago, plural } from './format.js';

const EVENTS_SHOWN = 10;
const EVENT_ICONS: Readonly<Record<EventView['kind'], string>> = {
  answer: '✓',
  weak: '◐',
  stale: '↺',
  error: '✕',
  operator: '›',
};

export class EventAndConflictLists {
  readonly #eventList = byId('recent');
  readonly #ledger = byId('ledger');
  readonly #conflictCountLabel = byId('ledger-count');
  /** The conflict ledger with its keys and values. The event stream redacts those, so they are fetched separately. */
  #unredactedConflicts: readonly ConflictView[] | undefined;
  #redactedConflictsJson = '';

  show({ recent, conflicts, conflictCount, nowMs, traffic }: ConsoleView): void {
    // Freeze the list while it has the pointer or the focus, so that the user can read and select text.
    if (!this.#eventList.matches(':hover, :focus-within')) {
      const lines = recent.slice(0, EVENTS_SHOWN).map((one) => eventItem(one, nowMs));
      this.#eventList.replaceChildren(
        ...(lines.length > 0
          ? lines
          : [el('li', { class: 'hint' }, 'Operator actions and demo requests appear here.')]),
      );
    }
    const count = conflictCount ? plural(conflictCount, 'entry').replace('entrys', 'entries') : '';
    const missing = traffic.silent.length > 0 ? `unknown on ${traffic.silent.join(', ')}` : '';
    setText(this.#conflictCountLabel, [count, missing].filter(Boolean).join(' · '));
    this.#fetchUnredacted(conflicts);
    const entries = (this.#unredactedConflicts ?? conflicts).map((one) => conflictItem(one, nowMs));
    const none =
      missing === ''
        ? 'No acknowledged write has been lost in a conflict.'
        : 'The nodes that answer have recorded no conflict.';
    const empty = el('li', { class: 'hint' }, conflictCount === null ? 'Unknown: no node answers.' : none);
    this.#ledger.replaceChildren(...(entries.length > 0 ? entries : [empty]));
  }

  /** Fetches the ledger with the token whenever it changes. After a failure, the next update tries again. */
  #fetchUnredacted(conflicts: readonly ConflictView[]): void {
    const hidden = JSON.stringify(conflicts);
    if (hidden === this.#redactedConflictsJson || !hasToken()) return;
    this.#redactedConflictsJson = hidden;
    fetchState().then(
      (view) => (this.#unredactedConflicts = view.conflicts),
      () => (this.#redactedConflictsJson = ''),
    );
  }
}

function eventItem({ kind, level, text, times, atMs }: EventView, nowMs: number): HTMLElement {
  const [what = '', ...rest] = text.split(': ');
  const description = rest.join(': ');
  return el(
    'li',
    { class: `${kind}${level === undefined ? '' : ` level-${level}`}` },
    el('i', { 'aria-hidden': 'true' }, EVENT_ICONS[kind]),
    el('span', {}, el('strong', {}, what), description === '' ? '' : `  ${description}`),
    el('small', {}, times > 1 ? `× ${times}` : ago(nowMs - atMs)),
  );
}

function conflictItem({ key, lost, kept, certainty, atMs }: ConflictView, nowMs: number): HTMLElement {
  return el(
    'li',
    {},
    el('strong', {}, key),
    el('span', {}, el('s', {}, lost), ' lost to ', el('b', {}, kept)),
    el('small', {}, `${certainty} conflict, ${ago(nowMs - atMs)}`),
  );
}
