/** Records a client's requests and results as history events. */
import { createHash } from 'node:crypto';
import { MsgpackValueCodec } from '../src/adapters/wire/value-codec.js';
import type { GetResult, MutateResult } from '../src/client/results.js';
import { FulcrumError } from '../src/core/errors.js';
import type { HistoryEvent, HistoryKind, HistoryReceipt } from './history.js';
import { isMutation } from './checkers/operation.js';

/** The request fields that a history records when an operation starts. */
export interface InvokeFields extends Pick<
  HistoryEvent,
  'value' | 'by' | 'min' | 'max' | 'expect' | 'op' | 'named' | 'ttlMs' | 'final' | 'items' | 'retried'
> {
  /** The write inherits the expiry of the value that it replaces. */
  readonly keepExpiry?: boolean;
}

interface ReadResult extends Pick<GetResult, 'found' | 'value' | 'version'> {
  readonly unchanged?: boolean;
  readonly receipt: HistoryReceipt;
}

/** For each history, the last TTL that was written to each key. */
const lastTtlsByHistory = new WeakMap<HistoryEvent[], Map<string, number>>();

/** An operation in flight. Call exactly one of its callbacks, once. */
export interface PendingOperation {
  readonly succeeded: (result: ReadResult | MutateResult, fields?: Partial<HistoryEvent>) => void;
  /** For a transaction, whose result has no single value or version. */
  readonly succeededWith: (fields: Partial<HistoryEvent>) => void;
  readonly failed: (error: unknown, fields?: Partial<HistoryEvent>) => void;
}

/** Offset from `performance.now()` to the system's monotonic clock, which all local processes share. */
const CLOCK_OFFSET_MS = Number(process.hrtime.bigint()) / 1e6 - performance.now();

export function historyTimeMs(): number {
  return CLOCK_OFFSET_MS + performance.now();
}

/**
 * Records the operations of one caller. Concurrent operations get separate process names (`c1`, `c1/2`, …), because a
 * history allows only one operation in flight per process.
 */
export class HistoryWriter {
  readonly #idleProcessNames: string[] = [];
  #processNameCount = 0;

  constructor(
    private readonly events: HistoryEvent[],
    private readonly name: string,
    private readonly session?: string,
  ) {}

  begin(key: string, kind: HistoryKind, asked: InvokeFields = {}): PendingOperation {
    const process = this.#idleProcessNames.pop() ?? this.#newProcessName();
    for (const item of asked.items ?? []) if (item.ttlMs !== undefined) this.#rememberTtl(item.key, item.ttlMs);
    const begun = this.#beginAs(process, historyTimeMs(), key, kind, this.#withTtl(key, asked));
    const freed =
      <A extends unknown[]>(end: (...args: A) => void) =>
      (...args: A): void => {
        end(...args);
        this.#idleProcessNames.push(process);
      };
    return {
      succeeded: freed(begun.succeeded),
      succeededWith: freed(begun.succeededWith),
      failed: freed(begun.failed),
    };
  }

  /**
   * Records a finished read that began at `sinceMs`. It gets a new process name, because one process's operations must
   * not overlap and any existing name may have been in use since then.
   */
  completedRead(key: string, result: ReadResult, sinceMs: number): void {
    this.#beginAs(this.#newProcessName(), sinceMs, key, 'get').succeeded(result);
  }

  #beginAs(
    process: string,
    sinceMs: number,
    key: string,
    kind: HistoryKind,
    asked: InvokeFields = {},
  ): PendingOperation {
    const call = { process, key, kind };
    const session = this.session === undefined ? {} : { session: this.session };
    this.events.push({ type: 'invoke', time: sinceMs, ...call, ...session, ...asked });
    const end = (type: 'ok' | 'fail' | 'unknown', fields: Partial<HistoryEvent>): void => {
      this.events.push({ type, time: historyTimeMs(), ...call, ...fields });
    };
    return {
      succeeded: (result, fields) =>
        end('ok', {
          ...('found' in result ? readResultFields(result) : writeResultFields(result, this.session !== undefined)),
          ...fields,
        }),
      succeededWith: (fields) => end('ok', fields),
      failed: (error, fields) =>
        end(isDefinite(error, kind) ? 'fail' : 'unknown', { ...errorFields(error), ...fields }),
    };
  }

  /**
   * Fills in the TTL of a write that keeps the previous expiry. Otherwise the checkers would treat the expiry as data
   * loss.
   */
  #withTtl(key: string, { keepExpiry = false, ...asked }: InvokeFields): InvokeFields {
    const ttlMs = keepExpiry ? lastTtlsByHistory.get(this.events)?.get(key) : asked.ttlMs;
    if (ttlMs === undefined) return asked;
    this.#rememberTtl(key, ttlMs);
    return { ...asked, ttlMs };
  }

  #rememberTtl(key: string, ttlMs: number): void {
    lastTtlsByHistory.set(
      this.events,
      (lastTtlsByHistory.get(this.events) ?? new Map<string, number>()).set(key, ttlMs),
    );
  }

  #newProcessName(): string {
    this.#processNameCount += 1;
    return this.#processNameCount === 1 ? this.name : `${this.name}/${this.#processNameCount}`;
  }
}

function readResultFields({ found, value, version, unchanged = false, receipt }: ReadResult): Partial<HistoryEvent> {
  if (found && unchanged && value === undefined)
    return { ...versionField(version), receipt: toHistoryReceipt(receipt) };
  if (found) return { value: toHistoryValue(value), ...versionField(version), receipt: toHistoryReceipt(receipt) };
  // A non-linearizable read reports an expired value as absent but with the value's version, so omit the version.
  if (receipt.guarantee !== 'linearizable') return { value: null, receipt: withoutVersion(receipt) };
  return { value: null, ...versionField(version), receipt: toHistoryReceipt(receipt) };
}

/**
 * Returns the history fields of a successful write. Only linearizable and session writes record their version, because
 * a last-writer-wins write gets a second version if the node retries it through consensus.
 */
function writeResultFields({ existed, version, receipt }: MutateResult, inSession: boolean): Partial<HistoryEvent> {
  const before = existed === undefined ? {} : { existed };
  const hasVersion = receipt.guarantee === 'linearizable' || (inSession && !receipt.superseded);
  if (!hasVersion) return { ...before, receipt: withoutVersion(receipt) };
  return { ...before, version, receipt: toHistoryReceipt(receipt) };
}

function errorFields(error: unknown): Partial<HistoryEvent> {
  if (!(error instanceof FulcrumError)) return {};
  const { code, currentVersion, receipt } = error;
  if (code !== 'CONDITION_FAILED' || receipt === undefined) return { code };
  const found = currentVersion === 'absent' ? receipt.version : currentVersion;
  return { code, ...versionField(found), receipt: toHistoryReceipt(receipt) };
}

/** Returns whether the operation certainly had no effect, which is always true of a read. */
function isDefinite(error: unknown, kind: HistoryKind): boolean {
  return !isMutation({ kind }) || (error instanceof FulcrumError && error.definite);
}

function versionField(version: string | undefined): { version?: string } {
  return version === undefined ? {} : { version };
}

function toHistoryReceipt(receipt: HistoryReceipt): HistoryReceipt {
  const { version, ...rest } = receipt;
  return version === undefined ? rest : { ...rest, version };
}

export function withoutVersion({ version: _, ...rest }: HistoryReceipt): HistoryReceipt {
  return rest;
}

const LABEL_LENGTH_MAX = 64;
const codec = new MsgpackValueCodec();

/**
 * Converts a value to the string stored in a history. Short strings stay unchanged; numbers, booleans and null are put
 * in parentheses, as are bytes that an increment can add to; anything else is hashed.
 */
export function toHistoryValue(value: unknown): string {
  if (typeof value === 'string' && value.length <= LABEL_LENGTH_MAX) return value;
  if (value === null || ['number', 'boolean', 'bigint'].includes(typeof value)) return `(${String(value)})`;
  const digits = value instanceof Uint8Array && value.length <= LABEL_LENGTH_MAX ? String.fromCharCode(...value) : '';
  if (/^-?\d+$/.test(digits)) return `(bytes ${digits})`;
  try {
    return `#${createHash('sha256').update(codec.encode(value).bytes).digest('hex').slice(0, 16)}`;
  } catch {
    // The value cannot be encoded. The client call will report the error.
    return '#';
  }
}
