/**
 * Generates linearizable histories by simulating concurrent clients of atomic registers. Each operation applies at one
 * instant during its call. Those with an unknown outcome or a weak receipt may apply later, or never.
 */
import type { EventType, HistoryEvent, HistoryKind } from '../../../chaos/history.js';
import { Seeded } from './seeded.js';

export interface Load {
  readonly seed: number;
  readonly clients: number;
  readonly operations: number;
  readonly keys?: number;
  /** The fractions of writes that get an unknown outcome (`unknown`) or a non-linearizable result (`weak`). */
  readonly unknown?: number;
  readonly weak?: number;
  /** The fraction of operations of each kind. The remaining operations are puts. */
  readonly gets?: number;
  readonly cas?: number;
  readonly creates?: number;
  readonly deletes?: number;
  /** If set, most written values are small integers. */
  readonly increments?: number;
  /** The amounts and bounds that increments choose from. */
  readonly amounts?: readonly Pick<HistoryEvent, 'by' | 'min' | 'max'>[];
  /** The fraction of written values that have a TTL. If set, tombstones have no version. */
  readonly expiring?: number;
  /** If false, the history has no versions, conditions compare values, and values come from a small set. */
  readonly versioned?: boolean;
  /** Number of distinct values. Repeated values do not identify their writer. */
  readonly values?: number;
  /** Whether a failed condition reports the current version. */
  readonly reportsCurrentVersion?: boolean;
}

interface Held {
  readonly value: string | null;
  readonly version: string | undefined;
  readonly expires?: boolean;
}

const AMOUNTS = [{ by: 1 }, { by: 1 }, { by: 2, max: 3 }, { by: -1, min: 0 }, { by: 0 }];
const NOTHING: Held = { value: null, version: undefined };
/** Mean simulated delays: between ordinary events, and before a late write takes effect. */
const DELAY_MS = 10;
const LATE_MS = 300;

export function atomicHistory(load: Load): HistoryEvent[] {
  return new AtomicRun(load).run();
}

class AtomicRun {
  readonly #random: Seeded;
  readonly #held = new Map<string, Held>();
  readonly #events: HistoryEvent[] = [];
  readonly #queue: { readonly at: number; readonly run: () => void }[] = [];
  #now = 0;
  #left: number;
  #made = 0;

  constructor(private readonly load: Load) {
    this.#random = new Seeded(load.seed);
    this.#left = load.operations;
  }

  run(): HistoryEvent[] {
    for (let client = 0; client < this.load.clients; client += 1)
      this.#after(DELAY_MS, () => this.#invoke(`c${client}`, new Map()));
    for (let next = this.#queue.pop(); next !== undefined; next = this.#queue.pop()) {
      this.#now = next.at;
      next.run();
    }
    return this.#events;
  }

  #after(mean: number, run: () => void): void {
    const at = this.#now - Math.log(1 - this.#random.unit()) * mean;
    let low = 0;
    let high = this.#queue.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#queue[middle]!.at > at) low = middle + 1;
      else high = middle;
    }
    this.#queue.splice(low, 0, { at, run });
  }

  #invoke(process: string, seen: Map<string, Held>): void {
    if (this.#left === 0) return;
    this.#left -= 1;
    const number = (this.#made += 1);
    const invoke = this.#request(process, number, seen);
    this.#events.push(invoke);
    const version = this.load.versioned === false ? undefined : `v${number}`;
    const again = (): void => this.#after(DELAY_MS, () => this.#invoke(process, seen));
    const unknown = invoke.kind !== 'get' && this.#random.chance(this.load.unknown ?? 0);
    if (unknown || (invoke.kind === 'put' && invoke.by === undefined && this.#random.chance(this.load.weak ?? 0))) {
      this.#loosely(invoke, version, unknown, again);
    } else this.#exactly(invoke, version, seen, again);
  }

  #request(process: string, number: number, seen: ReadonlyMap<string, Held>): HistoryEvent {
    const versioned = this.load.versioned ?? true;
    const key = `k${this.#random.below(this.load.keys ?? 1)}`;
    const kind = this.#kind();
    const event: HistoryEvent = { type: 'invoke', process, time: this.#now, key, kind: kind === 'add' ? 'put' : kind };
    if (kind === 'get') return event;
    const op = versioned ? { op: `op${number}` } : {};
    if (kind === 'delete') return { ...event, ...op };
    const { expiring = 0, amounts = AMOUNTS } = this.load;
    const write = { ...event, ...op, ...(expiring > 0 && this.#random.chance(expiring) ? { ttlMs: DELAY_MS } : {}) };
    if (kind === 'add') return { ...write, ...this.#random.pick(amounts) };
    const value = this.#value(number);
    if (kind !== 'cas') return { ...write, value };
    const condition = versioned ? { expect: seen.get(key)?.version ?? 'absent' } : { expectValue: this.#value(number) };
    return { ...write, value, ...condition };
  }

  #value(number: number): string {
    const { increments, values, versioned = true } = this.load;
    if (increments !== undefined) return this.#random.chance(0.15) ? 'x' : `(${this.#random.below(4)})`;
    const few = values ?? (versioned ? 0 : 5);
    return few === 0 ? `x${number}` : `${this.#random.below(few)}`;
  }

  /** Simulates an uncertain write: it takes effect immediately, much later or never, whatever the client was told. */
  #loosely(invoke: HistoryEvent, version: string | undefined, unknown: boolean, again: () => void): void {
    if (this.#random.chance(0.6)) {
      this.#after(this.#random.chance(0.5) ? DELAY_MS : LATE_MS, () => void this.#apply(invoke, version));
    }
    this.#after(2 * DELAY_MS, () => {
      if (unknown) this.#end(invoke, 'unknown', { code: 'TIMEOUT' });
      else this.#end(invoke, 'ok', { ...versionField(version), receipt: { guarantee: 'eventual' } });
      again();
    });
  }

  #exactly(invoke: HistoryEvent, version: string | undefined, seen: Map<string, Held>, again: () => void): void {
    const receipt = { guarantee: 'linearizable' as const };
    this.#after(DELAY_MS, () => {
      if (this.#held.get(invoke.key)?.expires === true && this.#random.chance(0.4)) this.#held.delete(invoke.key);
      const before = this.#held.get(invoke.key) ?? NOTHING;
      const applied = this.#apply(invoke, version);
      const held = this.#held.get(invoke.key) ?? NOTHING;
      this.#after(DELAY_MS, () => {
        // The store refuses a condition on a tombstone's version, which only the serializability checker enforces.
        seen.set(invoke.key, held.value === null && this.load.increments !== undefined ? NOTHING : held);
        if (invoke.by !== undefined && Number.isNaN(numberIn(before))) {
          this.#end(invoke, 'fail', { code: 'INVALID_ARGUMENT' });
        } else if (!applied) {
          const found = this.load.reportsCurrentVersion === false ? {} : versionField(before.version);
          this.#end(invoke, 'fail', { code: 'CONDITION_FAILED', ...found, receipt });
        } else if (invoke.kind === 'get' || invoke.by !== undefined) {
          this.#end(invoke, 'ok', { ...versionField(held.version), value: held.value, receipt });
        } else this.#end(invoke, 'ok', { ...versionField(version), existed: before.value !== null, receipt });
        again();
      });
    });
  }

  #end({ process, key, kind }: HistoryEvent, type: EventType, answer: Partial<HistoryEvent>): void {
    this.#events.push({ type, process, time: this.#now, key, kind, ...answer });
  }

  #kind(): HistoryKind | 'add' {
    const { gets = 0.4, cas = 0, creates = 0, deletes = 0, increments = 0 } = this.load;
    let roll = this.#random.unit();
    for (const [kind, share] of [
      ['get', gets],
      ['cas', cas],
      ['create', creates],
      ['delete', deletes],
      ['add', increments],
    ] as const) {
      if (roll < share) return kind;
      roll -= share;
    }
    return 'put';
  }

  #apply(invoke: HistoryEvent, version: string | undefined): boolean {
    const { key, kind, value, expect, expectValue, ttlMs } = invoke;
    if (invoke.by !== undefined) return this.#add(invoke, version);
    if (kind === 'get') return true;
    const held = this.#held.get(key) ?? NOTHING;
    if ((kind === 'create' || expect === 'absent') && held.value !== null) return false;
    if (expect !== undefined && expect !== 'absent' && held.version !== expect) return false;
    if (expectValue !== undefined && held.value !== expectValue) return false;
    if (kind !== 'delete') this.#held.set(key, { value: value!, version, expires: ttlMs !== undefined });
    else this.#held.set(key, this.load.expiring === undefined ? { value: null, version } : NOTHING);
    return true;
  }

  #add({ key, by, min = -Infinity, max = Infinity, ttlMs }: HistoryEvent, version: string | undefined): boolean {
    const held = this.#held.get(key) ?? NOTHING;
    const sum = numberIn(held) + by!;
    if (!(sum >= min && sum <= max)) return false;
    const expires = held.value === null ? ttlMs !== undefined : held.expires;
    this.#held.set(key, { value: `(${sum})`, version, expires });
    return true;
  }
}

function numberIn({ value }: Held): number {
  return value === null ? 0 : value.startsWith('(') ? Number(value.slice(1, -1)) : NaN;
}

function versionField(version: string | undefined): { version?: string } {
  return version === undefined ? {} : { version };
}
