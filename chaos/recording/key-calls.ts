/** Records single-key calls and batches: one operation for each key. */
import { isList, type Entry } from '../../src/client/calls/batch.js';
import { FulcrumError } from '../../src/core/errors.js';
import type { BatchOptions, GetOptions, IncrementOptions, PutManyOptions } from '../../src/client/calls/options.js';
import type { Client } from '../../src/client/client.js';
import type { GetResult, MutateResult } from '../../src/client/results.js';
import type { Session } from '../../src/client/session/session.js';
import { toHistoryValue, type InvokeFields, type PendingOperation, type HistoryWriter } from '../history-writer.js';
import { PutEntries, type PutRow } from '../../src/client/calls/put-entry.js';

/** Maps each single-key client method to the operation kind that is recorded in the history. */
const HISTORY_KIND_BY_METHOD = {
  get: 'get',
  put: 'put',
  compareAndSet: 'cas',
  create: 'create',
  delete: 'delete',
} as const;

type KeyCall = (key: string, ...args: readonly unknown[]) => Promise<GetResult | MutateResult>;

export function recordedKeyCalls(
  target: Client | Session,
  writer: HistoryWriter,
): Record<string, KeyCall | Client['increment']> {
  const calls = Object.entries(HISTORY_KIND_BY_METHOD).map(([name, kind]): [string, KeyCall] => [
    name,
    async (key, ...args) => {
      const hasValue = kind !== 'get' && kind !== 'delete';
      const options = (args[hasValue ? 1 : 0] ?? {}) as WriteOptions;
      // Callers may reuse one options object, but put and create ignore `expect` and `keepExpiry`, so do not record
      // those.
      const used = kind === 'cas' ? options : { ...options, expect: undefined, keepExpiry: false };
      const asked = hasValue
        ? invokeFieldsOf(used, args[0])
        : invokeFieldsOf({ expect: options.expect, opId: options.opId });
      const begun = writer.begin(key, kind, kind === 'get' ? {} : asked);
      try {
        const result = await (target[name as keyof typeof HISTORY_KIND_BY_METHOD] as KeyCall).call(
          target,
          key,
          ...args,
        );
        begun.succeeded(result);
        return result;
      } catch (error) {
        begun.failed(error);
        throw error;
      }
    },
  ]);
  return { ...Object.fromEntries(calls), increment: recordedIncrement(target, writer) };
}

/** Records an increment as a put with its amount and bounds, and the sum as the value of its completion. */
function recordedIncrement(target: Client | Session, writer: HistoryWriter): Client['increment'] {
  return async (key: string, amount?: number, options?: IncrementOptions) => {
    const by = amount === undefined ? 1 : amount;
    const { opId, ttlMs, min, max } = { ...options };
    // A history holds only whole numbers. An infinite bound is no bound, and the client refuses any other value.
    const numbers = Object.entries({ by, min, max }).filter(([, number]) => Number.isSafeInteger(number));
    const amounts = Number.isSafeInteger(by) ? Object.fromEntries(numbers) : {};
    const begun = writer.begin(key, 'put', { ...amounts, ...invokeFieldsOf({ opId, ttlMs }) });
    try {
      const result = await target.increment(key, by, options);
      begun.succeeded({ ...result, existed: undefined }, { value: toHistoryValue(result.value) });
      return result;
    } catch (error) {
      begun.failed(error);
      throw error;
    }
  };
}

/** Wraps the batch methods to record one operation per key. Argument validation is left to the client. */
export function recordedBatches(
  client: Client,
  writer: HistoryWriter,
): Pick<Client, 'getMany' | 'putMany' | 'deleteMany'> {
  return {
    getMany<T>(keys: readonly string[], options?: GetOptions & BatchOptions) {
      const begun = isList(keys) ? keys.map((key) => writer.begin(key, 'get')) : [];
      return recordEntries(begun, client.getMany<T>(keys, options));
    },
    deleteMany(keys, options) {
      const begun = isList(keys) ? Array.from(keys, (key) => writer.begin(key, 'delete')) : [];
      return recordEntries(begun, client.deleteMany(keys, options));
    },
    putMany(entries: readonly PutRow[], options?: PutManyOptions) {
      const batch = new PutEntries(isList(entries) ? entries : [], options ?? {});
      const begin = (entry: PutRow | null): PendingOperation => {
        const plan = planOrNothing(batch, entry);
        return writer.begin(
          entry?.key ?? '',
          plan.expect === undefined ? 'put' : 'cas',
          invokeFieldsOf(plan, plan.value),
        );
      };
      return recordEntries(isList(entries) ? entries.map(begin) : [], client.putMany(entries, options));
    },
  };
}

/** The client refuses an entry that has no plan, so it is recorded as a failed put. */
function planOrNothing(batch: PutEntries, entry: PutRow | null): WriteOptions & { readonly value?: unknown } {
  try {
    return batch.planOf(entry);
  } catch (error) {
    if (error instanceof FulcrumError) return { value: entry?.value };
    throw error;
  }
}

async function recordEntries<R extends GetResult | MutateResult>(
  begun: readonly PendingOperation[],
  call: Promise<Entry<R>[]>,
): Promise<Entry<R>[]> {
  const record = (entries: readonly Entry<R>[]): void =>
    entries.forEach((entry, index) => {
      if (entry.ok) begun[index]!.succeeded(entry.result);
      else begun[index]!.failed(entry.error);
    });
  try {
    const entries = await call;
    record(entries);
    return entries;
  } catch (error) {
    if (error instanceof FulcrumError && error.entries !== undefined) record(error.entries as Entry<R>[]);
    else for (const one of begun) one.failed(error);
    throw error;
  }
}

interface WriteOptions {
  readonly expect?: string | undefined;
  readonly ttlMs?: number | undefined;
  readonly keepExpiry?: boolean | undefined;
  readonly opId?: string | undefined;
}

/** Returns the fields of a write's invoke event. A delete passes no `value`. */
export function invokeFieldsOf(
  { expect, ttlMs = Infinity, keepExpiry, opId }: WriteOptions,
  ...value: readonly unknown[]
): InvokeFields {
  return {
    ...(value.length === 0 ? {} : { value: toHistoryValue(value[0]) }),
    ...(expect === undefined ? {} : { expect }),
    ...(ttlMs === Infinity ? {} : { ttlMs }),
    ...(keepExpiry === true ? { keepExpiry } : {}),
    ...(opId === undefined ? {} : { op: opId, named: true }),
  };
}
