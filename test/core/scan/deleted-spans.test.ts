import test from 'ava';
import { afterSpan, DeletedSpans, type DeletedSpan } from '../../../src/core/scan/deleted-spans.js';
import { isInRange, rangeAfterKey, type KeyRange } from '../../../src/core/scan/key-range.js';
import type { MergedRow } from '../../../src/core/scan/range-merge.js';
import { CreatedKeys } from '../../../src/node/replica/created-keys.js';
import { ballotAt } from '../../conformance/records.js';
import { Prng } from '../../sim/plan/prng.js';

const KEYS = Array.from({ length: 200 }, (_, index) => `k${String(index).padStart(3, '0')}`);
const EVERYTHING: KeyRange = { from: 'a', to: '', reverse: false };
const signature = 'signature';

function merged(key: string, status: MergedRow['status'], holding = 3): MergedRow {
  const row = { key, accepted: ballotAt(1), status: 'deleted', content: null } as const;
  return { row, replicas: [], status, content: null, holding, answered: 3 };
}

function learnt(rows: readonly MergedRow[]): DeletedSpans {
  const spans = new DeletedSpans();
  spans.learn({ signature, marks: new Map(), range: EVERYTHING, rows, skipped: undefined, previous: undefined });
  return spans;
}

test('a deleted range is cached only for 16 consecutive tombstones on all replicas, per placement and scan direction', (t) => {
  const run = KEYS.slice(0, 16).map((key) => merged(key, 'deleted'));
  t.like(learnt(run).at(EVERYTHING, signature), { from: 'a', to: 'k015\0' });
  t.is(learnt(run).at(EVERYTHING, 'other'), undefined);
  t.is(learnt(run).at({ from: 'a', to: 'k010', reverse: true }, signature), undefined);
  t.is(learnt(run.slice(1)).at(EVERYTHING, signature), undefined);
  for (const odd of [merged('k008', 'deleted', 1), merged('k008', 'expired'), merged('k008', 'differs')])
    t.is(learnt(run.map((row, at) => (at === 8 ? odd : row))).at(EVERYTHING, signature), undefined);
});

/** One replica, and a coordinator that skips its spans. */
class Model {
  readonly records = new Map<string, 'live' | 'deleted'>(KEYS.map((key) => [key, 'deleted']));
  readonly #created = new CreatedKeys(8);
  readonly #spans = new DeletedSpans();
  readonly counts = { skipped: 0, split: 0, forgotten: 0 };

  change(random: Prng): void {
    const key = random.pick(KEYS);
    for (const [one, status] of this.records)
      if (status === 'live' && random.chance(0.2)) this.records.set(one, 'deleted');
    if (random.chance(0.1)) return void this.records.delete(key);
    if (this.records.get(key) !== 'live') this.#created.add(key);
    this.records.set(key, 'live');
  }

  keysIn(range: KeyRange): string[] {
    const keys = KEYS.filter((key) => this.records.has(key) && isInRange(key, range));
    return range.reverse ? keys.reverse() : keys;
  }

  read(range: KeyRange, limit: number, previous?: DeletedSpan): { keys: string[]; last: DeletedSpan | undefined } {
    const skipped = this.#confirmedSpan(range);
    const rest = skipped === undefined ? range : afterSpan(range, skipped);
    const keys = this.keysIn(rest).slice(0, limit);
    const rows = keys.map((key) => merged(key, this.records.get(key)!));
    const marks = new Map([['n1', { incarnation: '', position: this.#created.count }]]);
    return { keys, last: this.#spans.learn({ signature, marks, range: rest, rows, skipped, previous }) };
  }

  #confirmedSpan(range: KeyRange): DeletedSpan | undefined {
    const span = this.#spans.at(range, signature);
    if (span === undefined) return undefined;
    const { position } = span.marks.get('n1')!;
    const created = this.#created.remembers(position) ? this.#created.since(position, span) : undefined;
    this.counts[created === null ? 'skipped' : created === undefined ? 'forgotten' : 'split'] += 1;
    if (created === null) return span;
    if (created === undefined) this.#spans.forget(span);
    else this.#spans.split(span, created);
    return this.#confirmedSpan(range);
  }
}

test('skipping confirmed deleted ranges never skips a live key, while keys are created and deleted between reads', (t) => {
  const [model, random] = [new Model(), new Prng(1, 'spans')];
  const live = (keys: string[]): string[] => keys.filter((key) => model.records.get(key) === 'live');
  for (let scan = 0; scan < 600; scan += 1) {
    const [from, to] = [random.pick(['a', 'a', random.pick(KEYS)]), random.pick(['', '', random.pick(KEYS)])];
    let range: KeyRange = { from, to, reverse: random.chance(0.5) };
    for (let previous: DeletedSpan | undefined; ;) {
      if (random.chance(0.3)) model.change(random);
      const limit = random.pick([3, 20, 60]);
      const { keys, last } = model.read(range, limit, previous);
      const all = model.keysIn(range);
      t.deepEqual(live(keys), live(keys.length < limit ? all : all.slice(0, all.indexOf(keys.at(-1)!) + 1)));
      if (keys.length < limit) break;
      [range, previous] = [rangeAfterKey(range, keys.at(-1)!), last];
    }
  }
  for (const [name, count] of Object.entries(model.counts)) t.true(count > 20, `${name}: ${count}`);
});
