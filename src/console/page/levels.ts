/** Table that compares the consistency levels by latency, staleness and success rate, on shared axes. */
import type { Level } from '../../core/level.js';
import type { ConsoleView, LevelMetrics, ExpectedGuarantee, PerLevel, CounterfactualView } from '../api.js';
import { byId, el, setText, set } from './dom.js';
import { milliseconds, percent, plural, share } from './format.js';

const LEVELS: readonly Level[] = ['ONE', 'QUORUM', 'ALL'];
/** The latency axis is logarithmic. */
const AXIS_FROM_MS = 0.2;
const AXIS_TO_MS = 2_000;
const TICKS_MS = [1, 10, 100, 1_000];

const CAPTIONS = ['latency', 'stale reads', 'success rate', 'linearizable'] as const;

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

  show(view: ConsoleView): void {
    const { load, levels, wouldHave } = view;
    for (const row of this.#rows) row.show(view);
    this.#explain(view.promises);
    const isQuiet = LEVELS.every((level) => levels[level].answered + levels[level].failed === 0);
    const quiet = load.running ? '' : 'no traffic: turn on the load';
    const sampled = wouldHave.QUORUM.asked;
    const hollow = sampled > 0 ? `; outlines: estimates from ${plural(sampled, 'sampled read')}` : '';
    setText(this.#note, isQuiet ? quiet : `last ten seconds, measured at the clients${hollow}`);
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

  show({ levels, wouldHave, promises, measuredSeconds, cluster: { replicas } }: ConsoleView): void {
    const figures = levels[this.level];
    const { guarantee, reasons } = promises[this.level];
    const { answered, failed, stale, reads, p50, p99, staleVersions, staleMs, guarantees } = figures;
    const needed = { ONE: 1, QUORUM: Math.floor(replicas / 2) + 1, ALL: replicas }[this.level];
    setText(this.#waits, `${needed} of ${replicas} copies`);
    this.#latency.range(place(p50), place(p99), milliseconds(p50), p99 === undefined ? '' : `p99 ${milliseconds(p99)}`);
    const behind =
      staleVersions === undefined ? '' : `${plural(Math.round(staleVersions), 'version')}, ${milliseconds(staleMs)}`;
    this.#stale.fill(share(stale, reads), behind);
    this.#answered.fill(
      share(answered, answered + failed),
      failed > 0 ? mainError(figures) : `${Math.round((answered + failed) / Math.max(1, measuredSeconds))} ops/s`,
    );
    this.#showWould(wouldHave[this.level]);
    const isAsPromised = guarantee !== 'linearizable' && reasons.length === 0 && answered > 0;
    const said = isAsPromised ? `${guarantee}, as expected` : restOf(figures);
    this.#vouched.fill(share(guarantees.linearizable ?? 0, answered), said);
  }

  #showWould(would: CounterfactualView): void {
    this.#latency.ghost(place(would.p50), place(would.p99), `est. ${milliseconds(would.p50)}`);
    this.#stale.ghost(0, would.staleShare, `est. ${percent(would.staleShare)}${predicted(would)}`);
    this.#answered.ghost(0, would.answeredShare, `est. ${percent(would.answeredShare)}`);
  }
}

/** Formats the probabilistically bounded staleness prediction with its calibration error. */
function predicted({ predictedStaleShare, calibrationError }: CounterfactualView): string {
  if (predictedStaleShare === undefined) return '';
  const off = calibrationError === undefined ? '' : `\u00a0±\u00a0${percent(calibrationError).replace(' %', '')}`;
  return `, predicted ${percent(predictedStaleShare).replace(' %', '')}${off}\u00a0%`;
}

/** A table cell with a bar, a number and a remark. */
class Meter {
  readonly #bar = el('i', { class: 'bar' });
  readonly #mark = el('i', { class: 'mark' });
  readonly #ghost = el('i', { class: 'ghost', hidden: true });
  readonly #would = el('small', { class: 'would' });
  readonly #number = el('b');
  readonly #remark = el('small');
  readonly root;

  /** `caption` replaces the column header on narrow screens. */
  constructor(kind: 'latency' | 'share', caption: string) {
    const track = el(
      'span',
      { class: 'track', 'aria-hidden': 'true' },
      this.#bar,
      this.#ghost,
      ...(kind === 'latency' ? [this.#mark] : []),
    );
    this.root = el(
      'span',
      { class: `meter ${kind}`, role: 'cell' },
      el('small', { class: 'caption' }, caption),
      track,
      this.#number,
      ' ',
      this.#remark,
      this.#would,
    );
  }

  range(from: number | undefined, to: number | undefined, text: string, remark: string): void {
    const isKnown = from !== undefined && to !== undefined;
    this.#bar.style.left = `${(from ?? 0) * 100}%`;
    this.#bar.style.width = isKnown ? `${Math.max(0.012, to - from) * 100}%` : '0';
    this.#mark.style.left = `${(from ?? 0) * 100}%`;
    set(this.#mark, { hidden: !isKnown });
    setText(this.#number, text);
    setText(this.#remark, remark);
  }

  /** Draws an estimated value as an outline over the bar that shows the measured value. */
  ghost(from: number | undefined, to: number | undefined, text: string): void {
    const isKnown = from !== undefined && to !== undefined;
    set(this.#ghost, { hidden: !isKnown || to === 0 });
    setText(this.#would, isKnown ? text : '');
    set(this.#would, { title: isKnown ? text : undefined });
    if (!isKnown) return;
    this.#ghost.style.left = `${from * 100}%`;
    this.#ghost.style.width = `${Math.max(0.03, to - from) * 100}%`;
  }

  fill(part: number | undefined, remark: string): void {
    this.#bar.style.width = `${(part ?? 0) * 100}%`;
    setText(this.#number, percent(part));
    setText(this.#remark, remark);
  }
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
function restOf({ answered, degraded, afterLatencyWrites, guarantees }: LevelMetrics): string {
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
