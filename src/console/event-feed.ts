/** Feed of recent responses, errors and operator actions. Repeated events are merged and counted. */
import type { FulcrumError } from '../core/errors.js';
import type { Level } from '../core/level.js';
import type { OperationKind, Receipt } from '../core/receipt.js';
import type { EventView } from './api.js';
import type { Lag } from './level-stats.js';
import { formatErrorEvent, formatReceiptEvent, formatStaleEvent } from './event-format.js';
import type { ConsoleClock } from './ports.js';

const EVENTS_MAX = 40;
/** Identical events within this interval are merged. */
const MERGE_WINDOW_MS = 10_000;

type Kind = EventView['kind'];

export class EventFeed {
  /** Events by deduplication key, least recently updated first. */
  readonly #eventsByKey = new Map<string, EventView>();
  #lastId = 0;

  constructor(private readonly clock: ConsoleClock) {}

  answered(node: string, receipt: Receipt, lag?: Lag): void {
    // The lag varies between reads, so merge stale reads per node and level and show the latest lag.
    if (lag !== undefined) {
      return this.#add('stale', receipt.level, formatStaleEvent(receipt, lag), `stale ${node} ${receipt.level}`);
    }
    const isWeak = receipt.degraded || receipt.missing.length > 0;
    this.#add(isWeak ? 'weak' : 'answer', receipt.level, formatReceiptEvent(receipt));
  }

  failed(node: string, operation: OperationKind, level: Level, error: FulcrumError): void {
    this.#add('error', level, formatErrorEvent(node, operation, level, error));
  }

  /** Records an operator action. */
  done(text: string): void {
    this.#add('operator', undefined, text);
  }

  /** Returns the events, newest first. Within one second, warnings precede successful responses. */
  recent(): EventView[] {
    return [...this.#eventsByKey.values()].sort(
      (a, b) =>
        Math.floor(b.atMs / 1_000) - Math.floor(a.atMs / 1_000) ||
        displayPriority(b) - displayPriority(a) ||
        b.id - a.id,
    );
  }

  #add(kind: Kind, level: Level | undefined, text: string, name = text): void {
    const nowMs = this.clock.wallMs();
    const known = this.#eventsByKey.get(name);
    const isFresh = known !== undefined && nowMs - known.atMs <= MERGE_WINDOW_MS;
    // Reinsert the entry so that the map stays ordered by recency.
    if (known !== undefined) this.#eventsByKey.delete(name);
    this.#eventsByKey.set(name, {
      id: isFresh ? known.id : (this.#lastId += 1),
      kind,
      level,
      text,
      atMs: nowMs,
      times: isFresh ? known.times + 1 : 1,
    });
    if (this.#eventsByKey.size > EVENTS_MAX) this.#eventsByKey.delete(this.#eventsByKey.keys().next().value!);
  }
}

function displayPriority({ kind }: { readonly kind: Kind }): number {
  return ['answer', 'weak', 'stale', 'error', 'operator'].indexOf(kind);
}
