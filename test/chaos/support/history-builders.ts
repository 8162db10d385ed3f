/** Builders for test histories on the key `k`. Arguments are the process, start, end, request and result. */
import type { HistoryEvent, HistoryKind } from '../../../chaos/history.js';
import { pairOperations, type Operation } from '../../../chaos/checkers/operation.js';
import type { Guarantee } from '../../../src/core/receipt.js';

export type Fields = Partial<HistoryEvent>;

/** Returns the history events of one operation: its invocation and, unless `end` is null, its completion. */
export function call(
  process: string,
  from: number,
  to: number,
  kind: HistoryKind,
  asked: Fields,
  end: Fields | null,
): HistoryEvent[] {
  const base = { process, key: asked.key ?? 'k', kind };
  const invoke: HistoryEvent = { ...base, type: 'invoke', time: from, ...asked };
  return end === null ? [invoke] : [invoke, { ...base, type: 'ok', time: to, ...end }];
}

export function withGuarantee(guarantee: Guarantee, more: Fields = {}): Fields {
  return { receipt: { guarantee }, ...more };
}

export function put(
  process: string,
  from: number,
  to: number,
  value: string,
  version: string,
  more: Fields = {},
): HistoryEvent[] {
  return call(process, from, to, 'put', { value }, withGuarantee('linearizable', { version, ...more }));
}

/** Returns the events of a successful read. Omit `version` if the key never had a value. */
export function get(
  process: string,
  from: number,
  to: number,
  value: string | null,
  version?: string,
  more: Fields = {},
): HistoryEvent[] {
  const at = version === undefined ? {} : { version };
  return call(process, from, to, 'get', {}, withGuarantee('linearizable', { value, ...at, ...more }));
}

export function cas(
  process: string,
  from: number,
  to: number,
  value: string,
  expect: string,
  version: string,
): HistoryEvent[] {
  return call(process, from, to, 'cas', { value, expect }, withGuarantee('linearizable', { version }));
}

export function refused(
  process: string,
  from: number,
  to: number,
  value: string,
  expect: string,
  found?: string,
): HistoryEvent[] {
  const at = found === undefined ? {} : { version: found };
  return call(
    process,
    from,
    to,
    'cas',
    { value, expect },
    withGuarantee('linearizable', { type: 'fail', code: 'CONDITION_FAILED', ...at }),
  );
}

export function del(process: string, from: number, to: number, version: string): HistoryEvent[] {
  return call(process, from, to, 'delete', {}, withGuarantee('linearizable', { version }));
}

export function unknownPut(process: string, from: number, value: string): HistoryEvent[] {
  return call(process, from, from + 0.5, 'put', { value }, { type: 'unknown', code: 'TIMEOUT' });
}

export function weakPut(process: string, from: number, to: number, value: string, version: string): HistoryEvent[] {
  return call(process, from, to, 'put', { value }, withGuarantee('eventual', { version }));
}

export function failedPut(process: string, from: number, to: number, value: string): HistoryEvent[] {
  return call(process, from, to, 'put', { value }, { type: 'fail', code: 'UNAVAILABLE' });
}

/** Returns the events of an acknowledged increment. `asked` has its amount and options. */
export function increment(process: string, from: number, asked: Fields, sum: number, version: string): HistoryEvent[] {
  return call(process, from, from + 1, 'put', asked, withGuarantee('linearizable', { value: `(${sum})`, version }));
}

/** Without `by`, the increment is recorded as release 0.3.0 did. */
export function unknownIncrement(process: string, from: number, asked: Fields): HistoryEvent[] {
  return call(process, from, from + 0.5, 'put', asked, { type: 'unknown', code: 'TIMEOUT' });
}

export function operationsOf(...calls: HistoryEvent[][]): Operation[] {
  return pairOperations(calls.flat());
}
