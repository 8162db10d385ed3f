/** Table that compares the consistency levels by latency, staleness and success rate, on shared axes. */
import type { Level } from '../../core/level.js';
import type { ConsoleView, LevelMetrics, ExpectedGuarantee, PerLevel, CounterfactualView } from '../api.js';
import { staleShareOf } from './chart-series.js';
import { byId, el, setText } from './dom.js';
import { milliseconds, percent, plural, share } from './format.js';
import { Meter } from './meter.js';
import type { Source } from './source-switch.js';

const LEVELS: readonly Level[] = ['ONE', 'QUORUM', 'ALL'];
/** The latency axis is logarithmic. */
const AXIS_FROM_MS = 0.2;
const AXIS_TO_MS = 2_000;
const TICKS_MS = [1, 10, 100, 1_000];

const CAPTIONS = ['latency', 'stale reads', 'success rate', 'linearizable'] as const;

type Measured = Pick<ConsoleView, 'levels' | 'promises'>;

export class Levels {
  readonly #rows: readonly Row[];
  readonly #note = byId('levels-note');
  readonly #why = byId('levels-why');
  #explained = '';

  constructor() {
    const head = ['', ...CAPTIONS];
    this.#rows = LEVELS.map((level) => new Row(level));
    byId('levels-table').append(
      el('div', { class: 'row head', role: 'row' }, ...head.map((text) => el('span', { role: 'columnheader' }, text))),
      ...this.#rows.map(({ root }) => root),
      el('div', { class: 'row scale', 'aria-hidden': 'true' }, el('span'), latencyScale(), ...shareScales()),
    );
  }

  show(view: ConsoleView, source: Source): void {
    const measured = source === 'demo' ? view : view.traffic;
    for (const row of this.#rows) row.show(view, measured, source);
    this.#explain(measured.promises);
    setText(this.#note, noteOf(view, measured, source));
    setText(byId('trade-off'), view.traffic.tradeOff);
  }

  #explain(promises: PerLevel<ExpectedGuarantee>): void {
    const reasons = [...reasonsIn(promises)];
    const shown = JSON.stringify(reasons);
    if (shown === this.#explained) return;
    this.#explained = shown;
    this.#why.replaceChildren(
      ...reasons.map(([reason, levels]) => el('li', {}, el('strong', {}, levels.join(', ')), ` ${reason}`)),
    );
  }
}

/** Groups the consistency levels by explanation, so that each reason for a missed guarantee is displayed only once. */
function reasonsIn(promises: PerLevel<ExpectedGuarantee>): Map<string, Level[]> {
  const levelsOf = new Map<string, Level[]>();
  for (const level of LEVELS) {
    for (const reason of promises[level].reasons) levelsOf.set(reason, [...(levelsOf.get(reason) ?? []), level]);
  }
  return levelsOf;
}

class Row {
  readonly root;
  readonly #waits = el('small');
  readonly #latency = new Meter('latency', CAPTIONS[0]);
  readonly #stale = new Meter('share', CAPTIONS[1]);
  readonly #answered = new Meter('share', CAPTIONS[2]);
  readonly #vouched = new Meter('share', CAPTIONS[3]);

  constructor(readonly level: Level) {
    this.root = el(
      'div',
      { class: `row level-${level}`, role: 'row', 'data-level': level },
      el('span', { class: 'level', role: 'rowheader' }, el('strong', {}, level), this.#waits),
      this.#latency.root,
      this.#stale.root,
      this.#answered.root,
      this.#vouched.root,
    );
  }

  show({ wouldHave, cluster: { replicas } }: ConsoleView, { levels, promises }: Measured, source: Source): void {
    const figures = levels[this.level];
    const { answered, failed, p50, p99, perSecond = 0 } = figures;
    const needed = { ONE: 1, QUORUM: Math.floor(replicas / 2) + 1, ALL: replicas }[this.level];
    setText(this.#waits, `${needed} of ${replicas} copies`);
    this.#latency.range(place(p50), place(p99), milliseconds(p50), p99 === undefined ? '' : `p99 ${milliseconds(p99)}`);
    this.#showStale(figures, source);
    const rate = `${perSecond.toLocaleString('en', { maximumFractionDigits: perSecond < 10 ? 1 : 0 })} ops/s`;
    this.#answered.fill(share(answered, answered + failed), failed > 0 ? mainError(figures) : rate);
    this.#showWould(wouldHave[this.level]);
    this.#showGuarantees(figures, promises[this.level]);
  }

  #showStale(figures: LevelMetrics, source: Source): void {
    const { answered, reads, unverified = 0, staleVersions, staleMs } = figures;
    if (unverified > 0) return this.#stale.unknown('a replica did not reply');
    if (source === 'traffic' && answered > 0) {
      return reads === 0
        ? this.#stale.unknown('no read sampled')
        : this.#stale.fill(staleShareOf(figures), `n = ${reads}`);
    }
    const behind =
      staleVersions === undefined ? '' : `${plural(Math.round(staleVersions), 'version')}, ${milliseconds(staleMs)}`;
    this.#stale.fill(staleShareOf(figures), behind);
  }

  #showGuarantees(figures: LevelMetrics, { guarantee, reasons }: ExpectedGuarantee): void {
    const { answered, guarantees } = figures;
    const receipts = Object.values(guarantees).reduce((sum, count) => sum + count, 0);
    if (answered > 0 && receipts === 0) return this.#vouched.unknown('not reported');
    const isAsPromised = guarantee !== 'linearizable' && reasons.length === 0 && answered > 0;
    this.#vouched.fill(
      share(guarantees.linearizable ?? 0, receipts),
      isAsPromised ? `${guarantee}, as expected` : restOf(figures),
    );
  }

  #showWould(would: CounterfactualView): void {
    const { asked, p50, p99, staleShare, answeredShare } = would;
    const estimate = (value: number | undefined, text: string): string =>
      asked === 0 ? '' : `est. ${value === undefined ? 'unknown' : text}`;
    this.#latency.ghost(place(p50), place(p99), estimate(p50, `${milliseconds(p50)} per read`));
    this.#stale.ghost(0, staleShare, estimate(staleShare, `${percent(staleShare)}${predicted(would)}`));
    // Reaching the level is not the same as success: under a PA policy, a read that misses it succeeds as degraded.
    this.#answered.ghost(0, answeredShare, estimate(answeredShare, `${percent(answeredShare)} reach the level`));
  }
}

function noteOf({ wouldHave, traffic }: ConsoleView, { levels }: Measured, source: Source): string {
  const without =
    source === 'traffic' && traffic.silent.length > 0 ? ` (no data from ${traffic.silent.join(', ')})` : '';
  if (LEVELS.every((level) => levels[level].answered + levels[level].failed === 0)) {
    return source === 'demo' ? '' : `no traffic${without}: run your application or turn on the demo load`;
  }
  const sampled = wouldHave.QUORUM.asked;
  const estimates = sampled > 0 ? `; est. from ${plural(sampled, 'sampled read')}` : '';
  return `last ten seconds, at the ${source === 'demo' ? 'demo clients' : 'nodes'}${without}${estimates}`;
}

/** Formats the probabilistically bounded staleness prediction with its calibration error. */
function predicted({ predictedStaleShare, calibrationError }: CounterfactualView): string {
  if (predictedStaleShare === undefined) return '';
  const off = calibrationError === undefined ? '' : `\u00a0±\u00a0${percent(calibrationError).replace(' %', '')}`;
  return `, predicted ${percent(predictedStaleShare).replace(' %', '')}${off}\u00a0%`;
}

function place(ms: number | undefined): number | undefined {
  if (ms === undefined) return undefined;
  const at = Math.log(ms / AXIS_FROM_MS) / Math.log(AXIS_TO_MS / AXIS_FROM_MS);
  return Math.min(1, Math.max(0, at));
}

function mainError({ errors, failed }: LevelMetrics): string {
  const [first] = Object.entries(errors).sort(([, a], [, b]) => b - a);
  return first === undefined ? '' : `${failed} ${first[0].toLowerCase().replaceAll('_', ' ')}`;
}

/** Returns a short label for the weaker guarantees that the non-linearizable requests received. */
function restOf({ answered, degraded, afterLatencyWrites = 0, guarantees }: LevelMetrics): string {
  if (degraded > 0) return `${Math.round((100 * degraded) / answered)} % degraded`;
  if (afterLatencyWrites > 0) return 'others: quorum (last written at ONE)';
  const others = (['quorum', 'eventual'] as const).filter((name) => (guarantees[name] ?? 0) > 0);
  return others.length === 0 ? '' : `others: ${others.join(', ')}`;
}

function latencyScale(): HTMLElement {
  const ticks = TICKS_MS.map((ms) => {
    const tick = el('i', {}, ms >= 1_000 ? `${ms / 1_000} s` : `${ms} ms`);
    tick.style.left = `${(place(ms) ?? 0) * 100}%`;
    return tick;
  });
  return el('span', { class: 'ticks' }, ...ticks);
}

function shareScales(): HTMLElement[] {
  return [0, 1, 2].map(() => {
    const ends = [0, 1].map((at) => {
      const tick = el('i', {}, `${at * 100} %`);
      tick.style.left = `${at * 100}%`;
      return tick;
    });
    return el('span', { class: 'ticks' }, ...ends);
  });
}
