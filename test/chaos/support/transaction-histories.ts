/** Generates strictly serializable histories, and judges small histories by trying every order. */
import { pairOperations, type Operation } from '../../../chaos/checkers/operation.js';
import type { HistoryEvent, HistoryItem, HistoryKind } from '../../../chaos/history.js';
import { call, withGuarantee, type Fields } from './history-builders.js';
import type { Seeded } from './seeded.js';

interface Shape {
  readonly calls: number;
  readonly keys: number;
  /** The number of distinct values. */
  readonly values: number;
  /** The mean number of calls in flight. */
  readonly overlap: number;
  /** The share of writes with an unknown outcome. Half of them are not applied. */
  readonly unknown: number;
  /** The share of written keys that are also checked. */
  readonly checked: number;
}

/** Runs one call per millisecond on a map, and records each with a random interval around that time. */
export function serialHistory(random: Seeded, shape: Shape): HistoryEvent[] {
  const store = new Map<string, HistoryItem>();
  const seen: { readonly item: HistoryItem; readonly at: number }[] = [];
  const read = (key: string): HistoryItem => store.get(key) ?? { key, value: null };
  return Array.from({ length: shape.calls }, (_, now) => {
    const [from, to] = [now - random.unit() * shape.overlap, now + random.unit() * shape.overlap];
    const record = (kind: HistoryKind, asked: Fields, end: Fields): HistoryEvent[] =>
      call(`c${now}`, from, to, kind, asked, end.type === 'unknown' ? end : withGuarantee('linearizable', end));
    const isSingle = random.chance(0.3);
    const keys = [...new Set(Array.from({ length: isSingle ? 1 : 3 }, () => `k${random.below(shape.keys)}`))];
    if (random.chance(0.45)) {
      const items = keys.map(read);
      seen.push(...items.map((item) => ({ item, at: to })));
      if (isSingle) return record('get', { key: keys[0]! }, items[0]!);
      return record('snapshot', { key: '', items: keys.map((key) => ({ key })) }, { items });
    }
    const items = keys.map((key): HistoryItem => {
      const value = random.chance(0.1) ? null : `x${random.below(shape.values)}`;
      if (!random.chance(shape.checked)) return { key, value };
      const expect = seen.findLast(({ item, at }) => item.key === key && at < from)?.item.version ?? 'absent';
      return isSingle || random.chance(0.8) ? { key, value, expect } : { key, expect };
    });
    const failed = items.find(({ key, expect }) => expect !== undefined && expect !== (read(key).version ?? 'absent'));
    const [isUnknown, version] = [random.chance(shape.unknown), `v${now}`];
    const applies = failed === undefined && (!isUnknown || random.chance(0.5));
    for (const { key, value } of applies ? items : []) {
      if (value !== undefined) store.set(key, value === null ? { key, value } : { key, value, version });
    }
    const refusal: Fields | undefined = failed && { type: 'fail', code: 'CONDITION_FAILED', failedKey: failed.key };
    const end: Fields | undefined = isUnknown ? { type: 'unknown' } : refusal;
    if (!isSingle) return record('commit', { key: '', items }, end ?? {});
    return record(items[0]!.value === null ? 'delete' : 'put', items[0]!, end ?? { version });
  }).flat();
}

/** Changes one result: a snapshot returns another state of a key, or a commit reports the opposite outcome. */
export function withChangedResult(random: Seeded, history: readonly HistoryEvent[]): HistoryEvent[] {
  const results = history.filter(({ type, key }) => key === '' && type !== 'invoke');
  if (results.length === 0) return [...history];
  const event = random.pick(results);
  const changed = (fields: Fields): HistoryEvent[] => history.with(history.indexOf(event), { ...event, ...fields });
  if (event.items === undefined) {
    const type = event.type === 'ok' ? 'fail' : 'ok';
    return changed(withGuarantee('linearizable', { type, code: undefined, failedKey: undefined }));
  }
  const at = random.below(event.items.length);
  const { key, version } = event.items[at]!;
  // A version that a check expects must stay in the history, because a caller cannot invent it.
  const items = history.flatMap((one) => (one.items ?? [one]).map((item) => ({ ...item, by: one })));
  if (version !== undefined && items.some((one) => one.key === key && one.expect === version)) return [...history];
  const written = items
    .filter((one) => one.by.type === 'invoke' && one.key === key && typeof one.value === 'string')
    .map(({ value, by }) => ({ key, value, version: `v${by.process.slice(1)}` }));
  return changed({ items: event.items.with(at, random.pick<HistoryItem>([{ key, value: null }, ...written])) });
}

/** Tries every order of every subset of the unknown writes. It shares no logic with the checker. */
export function hasSerialOrder(history: readonly HistoryEvent[]): boolean {
  const all = pairOperations(history).filter(({ outcome, failedKey }) => outcome !== 'fail' || failedKey !== undefined);
  const extend = (order: readonly Operation[], rest: readonly Operation[]): boolean =>
    isLegal(order) &&
    (rest.every(({ outcome }) => outcome === 'unknown') ||
      rest.some(
        (one, at) => rest.every(({ end }) => end > one.start) && extend([...order, one], rest.toSpliced(at, 1)),
      ));
  return extend([], all);
}

interface Written {
  readonly value: string | null;
  version?: string | undefined;
}

function isLegal(order: readonly Operation[]): boolean {
  const writes = new Map<string, Written[]>();
  const isLegalOn = (
    { kind, outcome, failedKey }: Operation,
    { key, value, version, expect }: HistoryItem,
  ): boolean => {
    const ofKey = writes.get(key) ?? [{ value: null }];
    writes.set(key, ofKey);
    const last = ofKey.at(-1)!;
    const has = (wanted = 'absent'): boolean =>
      last.value === null ? wanted === 'absent' : wanted !== 'absent' && (last.version ??= wanted) === wanted;
    if (kind === 'get' || kind === 'snapshot') return last.value === value && has(version);
    if (outcome === 'fail') return key !== failedKey || expect !== (last.value === null ? 'absent' : last.version);
    if (value !== undefined) ofKey.push({ value, version });
    return expect === undefined || has(expect);
  };
  if (!order.every((one) => (one.items ?? [one]).every((item) => isLegalOn(one, item)))) return false;
  const versions = [...writes].flatMap(([key, ofKey]) =>
    ofKey.flatMap(({ version }) => (version ? key + version : [])),
  );
  return new Set(versions).size === versions.length;
}
