/** Table that compares the consistency levels by latency, staleness and success rate, on shared axes. */
import type { Level } from '../../core/level.js';
import type { ConsoleView, CounterfactualView, ExpectedGuarantee, LevelMetrics, PerLevel } from '../api.js';
import type { RowFigures, SideFigures } from '../level-table-types.js';
import { byId, el, setChildren, setText } from './dom.js';
import { milliseconds, percent, plural } from './format.js';
import { latencyPosition, Meter } from './meter.js';
import type { MetricsSource } from './source-switch.js';

const LEVELS: readonly Level[] = ['ONE', 'QUORUM', 'ALL'];
const COLUMNS = [
  { name: 'readLatency', kind: 'latency', caption: 'read latency' },
  { name: 'writeLatency', kind: 'latency', caption: 'write latency' },
  { name: 'stale', kind: 'share', caption: 'stale reads' },
  { name: 'success', kind: 'share', caption: 'success rate' },
  { name: 'linearizable', kind: 'share', caption: 'linearizable' },
] as const;
const TICKS = {
  latency: { '10 µs': 0, '10 ms': latencyPosition(10), '5 s': 1 },
  share: { '0 %': 0, '100 %': 1 },
};

export class LevelTablePanel {
  /** The rows of each side of a partition. */
  #rows: readonly (readonly Row[])[] = [];
  #renderedLayoutJson = '';

  show(view: ConsoleView, source: MetricsSource): void {
    const { figures, promises, levels } = source === 'demo' ? view : view.traffic;
    this.#layOut(figures.sides, source);
    for (const [side, { levels: byLevel, transactions }] of figures.sides.entries())
      for (const [index, row] of [...byLevel, ...transactions].entries())
        this.#rows[side]![index]!.show(row, view.cluster.replicas);
    setText(byId('levels-note'), figures.scope);
    setText(byId('trade-off'), figures.headline);
    setChildren(
      byId('levels-why'),
      [...groupLevelsByReason(promises)].map(([reason, affected]) => listItem(affected.join(', '), reason)),
    );
    setChildren(
      byId('levels-details'),
      LEVELS.map((level) =>
        listItem(
          level,
          view.cluster.policy === null && source === 'traffic'
            ? 'unknown'
            : detailsOf(levels[level], view.wouldHave[level]),
        ),
      ),
    );
  }

  #layOut(sides: readonly SideFigures[], source: MetricsSource): void {
    const layout = JSON.stringify([source, sides.map((side) => [side.name, rowNames(side)])]);
    if (layout === this.#renderedLayoutJson) return;
    this.#renderedLayoutJson = layout;
    const place = source === 'demo' ? 'client' : 'node';
    const captions = COLUMNS.map(({ kind, caption }) => (kind === 'latency' ? `${place} ${caption}` : caption));
    this.#rows = sides.map((side) => rowNames(side).map((name) => new Row(name, captions)));
    const groups = sides.map(({ name, nodes }, index) => {
      const title = el('span', { role: 'rowheader' }, `Side ${name} (${plural(nodes.length, 'node')})`);
      return el(
        'div',
        { role: 'rowgroup', 'data-side': nodes.join(' ') },
        sides.length > 1 ? el('div', { class: 'side-title', role: 'row' }, title) : undefined,
        ...this.#rows[index]!.map(({ root }) => root),
      );
    });
    byId('levels-table').replaceChildren(
      el(
        'div',
        { class: 'row head', role: 'row' },
        ...['', ...captions].map((text) => el('span', { role: 'columnheader' }, text)),
      ),
      ...groups,
      el('div', { class: 'row scale', 'aria-hidden': 'true' }, el('span'), ...COLUMNS.map(({ kind }) => scaleOf(kind))),
    );
  }
}

type RowName = Level | SideFigures['transactions'][number]['name'];

function rowNames({ transactions }: SideFigures): RowName[] {
  return [...LEVELS, ...transactions.map(({ name }) => name)];
}

class Row {
  readonly root;
  readonly #copiesLabel = el('small');
  readonly #rateLabel = el('small', { class: 'rate' });
  readonly #meters: readonly Meter[];
  readonly #level: Level;

  constructor(title: RowName, captions: readonly string[]) {
    // Commits and snapshots wait for a majority, and the charts draw them with QUORUM.
    this.#level = LEVELS.find((level) => level === title) ?? 'QUORUM';
    this.#meters = COLUMNS.map(({ kind, name }, index) => new Meter(kind, name, captions[index]!));
    this.root = el(
      'div',
      { class: `row level-${this.#level}`, role: 'row', 'data-level': title },
      el('span', { class: 'level', role: 'rowheader' }, el('strong', {}, title), this.#copiesLabel, this.#rateLabel),
      ...this.#meters.map(({ root }) => root),
    );
  }

  show(figures: RowFigures, replicas: number | null): void {
    setText(this.#copiesLabel, copiesText(this.#level, replicas));
    setText(this.#rateLabel, figures.rate.replace(', ', '\n'));
    for (const [index, { name }] of COLUMNS.entries()) this.#meters[index]!.show(figures[name]);
  }
}

function copiesText(level: Level, replicas: number | null): string {
  if (replicas === null) return 'copies unknown';
  return `${{ ONE: 1, QUORUM: Math.floor(replicas / 2) + 1, ALL: replicas }[level]} of ${replicas} copies`;
}

/** Groups the consistency levels by explanation, so that each reason for a missed guarantee is displayed only once. */
function groupLevelsByReason(promises: PerLevel<ExpectedGuarantee>): Map<string, Level[]> {
  const levelsOf = new Map<string, Level[]>();
  for (const level of LEVELS) {
    for (const reason of promises[level].reasons) levelsOf.set(reason, [...(levelsOf.get(reason) ?? []), level]);
  }
  return levelsOf;
}

function detailsOf({ errors, staleVersions, staleMs }: LevelMetrics, estimate: CounterfactualView): string {
  const { asked, answeredShare, p50, staleShare, predictedStaleShare, calibrationError } = estimate;
  const answered = Math.round(asked * (answeredShare ?? 0));
  const codes = Object.entries(errors).map(([code, count]) => `${count} ${code}`);
  const sentences = [
    codes.length > 0 && `Errors, including retried ones: ${codes.join(', ')}.`,
    staleVersions !== undefined &&
      `Stale reads were ${plural(Math.round(staleVersions), 'version')} and ${milliseconds(staleMs)} behind.`,
    answeredShare === undefined
      ? `Too few reads were sampled for an estimate (${asked}).`
      : `Of ${plural(asked, 'sampled read')} at any level, ${answered} reached this many replicas.`,
    p50 !== undefined && `Their median was ${milliseconds(p50)} at the node.`,
    staleShare !== undefined && `${Math.round(staleShare * answered)} would have been stale.`,
    predictedStaleShare !== undefined &&
      `Message delays predict ${percent(predictedStaleShare)} ± ${percent(calibrationError)}.`,
  ];
  return sentences.filter((sentence) => sentence !== false).join(' ');
}

function listItem(title: string, text: string): HTMLElement {
  return el('li', {}, el('strong', {}, title), ` ${text}`);
}

function scaleOf(kind: keyof typeof TICKS): HTMLElement {
  const ticks = Object.entries(TICKS[kind]).map(([label, position]) => {
    const tick = el('i', {}, label);
    tick.style.left = `${position * 100}%`;
    return tick;
  });
  return el('span', { class: 'ticks' }, ...ticks);
}
