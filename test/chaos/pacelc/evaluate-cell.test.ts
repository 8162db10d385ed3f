import test from 'ava';
import { check } from '../../../chaos/check.js';
import type { HistoryEvent, HistoryKind } from '../../../chaos/history.js';
import { phasesOf } from '../../../chaos/pacelc/matrix-dimensions.js';
import { chartOf } from '../../../chaos/pacelc/chart.js';
import { evaluateCell, type Cell } from '../../../chaos/pacelc/evaluate-cell.js';
import { claimText, verdictText, rowOf } from '../../../chaos/pacelc/tables.js';
import { LEVELS } from '../../../src/core/level.js';
import { POLICIES } from '../../../src/core/policy.js';
import type { Guarantee } from '../../../src/core/receipt.js';

interface Told {
  readonly by: string;
  readonly from: number;
  readonly to: number;
  readonly kind?: HistoryKind;
  readonly value: string | null;
  readonly guarantee?: Guarantee;
  readonly mayDiverge?: boolean;
  readonly fails?: boolean;
  readonly final?: boolean;
}

function told({
  by,
  from,
  to,
  kind = 'put',
  value,
  guarantee = 'eventual',
  mayDiverge = false,
  fails = false,
  final = false,
}: Told): HistoryEvent[] {
  const head = { process: by, key: 'k', kind } as const;
  const shown = kind === 'get' ? { value } : {};
  return [
    { type: 'invoke', time: from, ...head, ...(kind === 'put' ? { value } : {}), ...(final ? { final } : {}) },
    fails
      ? { type: 'fail', time: to, ...head, code: 'UNAVAILABLE' }
      : { type: 'ok', time: to, ...head, ...shown, receipt: { guarantee, mayDiverge } },
  ];
}

function cells(condition: 'healthy' | 'partition', ...operations: readonly Told[]): Cell[] {
  const history = operations.flatMap(told);
  return evaluateCell({ engine: 'fulcrum', policy: 'PA/EL', level: 'ONE', condition }, history, check(history));
}

const last = (value: string | null): Told => ({
  by: 'final.reader',
  from: 900,
  to: 901,
  kind: 'get',
  value,
  final: true,
});

test('the PACELC matrix has one measurement per policy, consistency level and network condition', (t) => {
  const phases = POLICIES.flatMap((policy) => phasesOf('fulcrum', policy));
  t.is(phases.length, POLICIES.length * LEVELS.length * 3);
  t.is(new Set(phases.map((phase) => Object.values(phase).join())).size, phases.length);
});

test('each side of a partition is reported separately, with n1 as the minority', (t) => {
  const [majority, minority] = cells(
    'partition',
    { by: 'n2.1', from: 0, to: 10, value: 'a' },
    { by: 'n3.1', from: 20, to: 40, value: 'b' },
    { by: 'n1.1', from: 20, to: 21, value: 'c', fails: true },
    { by: 'n1.1', from: 30, to: 32, value: 'd' },
    last('b'),
  );
  t.deepEqual([majority?.side, majority?.calls, majority?.availability], ['majority', 2, 1]);
  t.deepEqual([minority?.side, minority?.calls, minority?.availability], ['minority', 2, 0.5]);
  t.true(Math.abs(minority!.p50Ms! - 2) < 0.1);
});

test('after a partition, the discarded write counts as lost and the surviving one does not', (t) => {
  const [majority, minority] = cells(
    'partition',
    { by: 'n2.1', from: 0, to: 10, value: 'a' },
    { by: 'n1.1', from: 5, to: 12, value: 'b' },
    last('a'),
  );
  t.deepEqual([majority?.lostKeys, majority?.writtenKeys], [0, 1]);
  t.deepEqual([minority?.lostKeys, minority?.writtenKeys], [1, 1]);
});

test('PACELC results count the lost writes that the cluster reported as conflicts', (t) => {
  const history = [
    { by: 'n2.1', from: 0, to: 10, value: 'a' },
    { by: 'n1.1', from: 5, to: 12, value: 'b' },
    last('a'),
  ].flatMap(told);
  const phase = { engine: 'fulcrum', policy: 'PA/EL', level: 'ONE', condition: 'partition' } as const;
  const listed = (value: string) =>
    evaluateCell(phase, history, check(history), (key, found) => key === 'k' && found === value)[1]?.listedKeys;
  t.is(listed('b'), 1);
  t.is(listed('a'), 0);
});

for (const { what, n2, n3 = n2, ledger, listed } of [
  { what: 'the ledger has the held write, which was not acknowledged last', n2: 'fast', ledger: 'fast', listed: 1 },
  { what: 'the ledger has the held write, which was acknowledged last', n2: 'slow', ledger: 'slow', listed: 1 },
  {
    what: 'the ledger has only an overwritten write that was acknowledged first',
    n2: 'slow',
    ledger: 'fast',
    listed: 0,
  },
  {
    what: 'the ledger has only an overwritten write that was acknowledged last',
    n2: 'fast',
    ledger: 'slow',
    listed: 0,
  },
  { what: 'the side held an older write than both', n2: 'old', ledger: 'old', listed: 0 },
  { what: 'the ledger has only one of two held writes', n2: 'fast', n3: 'slow', ledger: 'fast', listed: 0 },
]) {
  test(`a key that lost two overlapping writes counts as ${listed === 1 ? 'listed' : 'unlisted'} if ${what}`, (t) => {
    const history = [
      { by: 'n2.1', from: 0, to: 5, value: 'old' },
      { by: 'n2.1', from: 10, to: 45, value: 'slow' },
      { by: 'n3.1', from: 11, to: 38, value: 'fast' },
      { by: 'n1.1', from: 50, to: 52, value: 'minority' },
      last('minority'),
    ].flatMap(told);
    const beforeHeal = Object.entries({ n1: 'minority', n2, n3 }).map(([node, digest]) => ({
      node,
      records: new Map([['k', { ballot: digest, version: digest, digest }]]),
    }));
    const phase = { engine: 'fulcrum', policy: 'PA/EL', level: 'ONE', condition: 'partition' } as const;
    const [majority] = evaluateCell(phase, history, check(history), (_, value) => value === ledger, beforeHeal);
    t.deepEqual([majority?.lostKeys, majority?.listedKeys], [1, listed]);
  });
}

test('without a partition, a write counts as lost only if an older write survives', (t) => {
  const [first, second] = [
    { by: 'n1.1', from: 0, to: 10, value: 'a' },
    { by: 'n2.1', from: 20, to: 30, value: 'b' },
  ];
  t.is(cells('healthy', first, second, last('b'))[0]?.lostKeys, 0);
  t.is(cells('healthy', first, second, last('a'))[0]?.lostKeys, 1);
  t.is(cells('healthy', first, { ...second, from: 5 }, last('a'))[0]?.lostKeys, 0);
});

test('a PACELC result reports stale reads, the claimed guarantee and whether the calls were linearizable', (t) => {
  const writes: Told[] = [
    { by: 'n1.1', from: 0, to: 10, value: 'a' },
    { by: 'n2.1', from: 20, to: 30, value: 'b' },
  ];
  const [fresh] = cells('healthy', ...writes, { by: 'n3.1', from: 50, to: 51, kind: 'get', value: 'b' }, last('b'));
  const [stale] = cells('healthy', ...writes, { by: 'n3.1', from: 50, to: 51, kind: 'get', value: 'a' }, last('b'));
  t.deepEqual([fresh?.staleShare, fresh?.looksLinearizable], [0, true]);
  t.deepEqual([stale?.staleShare, stale?.staleMaxMs, stale?.looksLinearizable], [1, 20, false]);
  t.is(claimText(stale!), 'eventual');
  t.is(verdictText(stale!), 'yes; was not linearizable');
  t.deepEqual(rowOf(stale!).slice(0, 3), ['PA/EL', 'ONE', 'healthy']);
  t.is(rowOf({ ...stale!, engine: 'cassandra' })[0], 'PA/EL on Cassandra');
});

test('the PACELC table shows NO in the "held" column if a guarantee was violated', (t) => {
  const [cell] = cells(
    'healthy',
    { by: 'n1.1', from: 0, to: 10, value: 'a', guarantee: 'linearizable' },
    { by: 'n2.1', from: 20, to: 30, value: 'b', guarantee: 'linearizable' },
    { by: 'n3.1', from: 50, to: 51, kind: 'get', value: 'a', guarantee: 'linearizable' },
    last('b'),
  );
  t.is(cell?.verdict, 'invalid');
  t.is(verdictText(cell!), 'NO');
});

test('the PACELC table shows "nothing to check" rather than a pass if no call succeeded', (t) => {
  const [cell] = cells('healthy', { by: 'n1.1', from: 0, to: 1, value: 'a', fails: true });
  t.deepEqual([cell?.p50Ms, cell?.staleShare, cell?.looksLinearizable], [null, null, null]);
  t.is(claimText(cell!), 'refused');
  t.is(cell?.verdict, 'undecided');
  t.is(verdictText(cell!), 'nothing to check');
  // The verdict covers both sides of a partition, so it can be decided by the other side's calls.
  t.is(verdictText({ ...cell!, verdict: 'valid' }), 'nothing to check');
  t.is(verdictText({ ...cell!, verdict: 'invalid' }), 'NO');
});

test('the "held" column does not say yes if linearizable reads missed writes of the other side', (t) => {
  const read = { by: 'n2.1', kind: 'get', value: 'a', guarantee: 'linearizable' } as const;
  const [majority, minority] = cells(
    'partition',
    { by: 'n2.1', from: 0, to: 10, value: 'a', guarantee: 'linearizable' },
    { by: 'n1.1', from: 20, to: 30, value: 'b' },
    { ...read, from: 40, to: 41 },
    { ...read, from: 50, to: 51, mayDiverge: true },
    last('a'),
  );
  t.is(majority?.verdict, 'valid');
  t.is(verdictText(majority!), 'this side only');
  t.true(rowOf(majority!).includes('100 %, 50 % warned'));
  t.is(verdictText({ ...majority!, staleShare: 0 }), 'yes');
  t.is(verdictText(minority!), 'yes; was not linearizable');
});

test('the PACELC chart draws bars in proportion, and distinguishes refused reads from fresh ones', (t) => {
  const healthy = { ...cells('healthy')[0]!, p50Ms: 10, staleShare: 0 };
  const chart = chartOf([
    healthy,
    { ...healthy, condition: 'slow', p50Ms: 40, staleShare: 0.0001 },
    { ...healthy, condition: 'partition', side: 'majority', availability: 1, staleShare: 0.5 },
    { ...healthy, condition: 'partition', side: 'minority', availability: 0, staleShare: null },
  ]);
  const bars = [...chart.matchAll(/width="(\d+)" height="11".*\n<text[^>]*>(.*)<\/text>/g)];
  t.deepEqual(
    bars.map(([, width, label]) => `${width}: ${label}`),
    ['30: 10 ms', '120: 40 ms', '1: 0 %', '1: &lt;0.1 %', '120: 100 %', '1: 0 %', '60: 50 %', '1: refused'],
  );
});
