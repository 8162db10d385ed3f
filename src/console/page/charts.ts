/** Charts of the last two minutes per consistency level, with faults shaded and labelled. */
import type uPlotType from 'uplot';
import type { Level } from '../../core/level.js';
import type { ConsoleView, FaultView, LevelMetrics, ChartSample } from '../api.js';
import { byId, el, setAttributes, setText } from './dom.js';
import { milliseconds, share } from './format.js';
import { columnsOf, isolatedPoints, staleShareOf } from './chart-series.js';
import type { MetricsSource } from './source-switch.js';

/** Global defined by the /uplot.js script. */
declare const uPlot: typeof uPlotType;

const LEVELS: readonly Level[] = ['ONE', 'QUORUM', 'ALL'];
const DASHES: Readonly<Record<Level, number[]>> = { ONE: [2, 3], QUORUM: [], ALL: [9, 4] };
const SHOWN_SECONDS = 120;
/** Ticks of the time axis, in seconds ago. */
const TIME_TICKS_SECONDS = [120, 60, 0];
const AXIS_WIDTH = 56;
const RIGHT_PADDING_PX = 16;
/** The bottom of the logarithmic axis. */
const LATENCY_MS_MIN = 0.001;

// `uPlot.Scale.Distr.Logarithmic`, which exists as a type only.
// oxlint-disable-next-line typescript/no-unsafe-enum-assignment
const LOGARITHMIC = 3 as uPlotType.Scale.Distr;

type MetricSelector = (figures: LevelMetrics) => number | undefined;

interface ChartSpec {
  readonly target: string;
  readonly height: number;
  readonly lines: readonly MetricSelector[];
  /** Selects the requests to chart. Default: those of all nodes. */
  readonly select?: (second: ChartSample) => ChartSample['levels'] | undefined;
  readonly scale: uPlotType.Scale;
  readonly label: (value: number) => string;
  /** Default: zero, half and the top of the axis. */
  readonly ticks?: readonly number[];
}

const RATE_CHART: Omit<ChartSpec, 'target' | 'lines'> = {
  height: 104,
  scale: { range: (_, __, max) => [0, roundedUp(Math.max(10, max || 0))] },
  label: (value) => value.toLocaleString('en', { notation: 'compact' }),
};
const SHARE_CHART: Omit<ChartSpec, 'target' | 'lines'> = {
  height: 104,
  scale: { range: [-0.02, 1.02] },
  label: (value) => `${Math.round(value * 100)} %`,
  ticks: [0, 0.5, 1],
};
const successRate: MetricSelector = ({ answered, failed }) => share(answered, answered + failed);
const CHART_SPECS: readonly ChartSpec[] = [
  {
    target: 'chart-latency',
    height: 150,
    lines: [({ p50 }) => p50 && Math.max(LATENCY_MS_MIN, p50), ({ p99 }) => p99 && Math.max(LATENCY_MS_MIN, p99)],
    scale: {
      distr: LOGARITHMIC,
      range: (_, min, max) => [Math.min(0.5, min || 0.5), Math.max(20, max || 20) * 1.1],
    },
    label: (value) => milliseconds(value).replace(/\.0+ /, ' '),
    ticks: [0.01, 0.1, 1, 10, 100, 1_000, 10_000],
  },
  { ...RATE_CHART, target: 'chart-rate', lines: [({ perSecond }) => perSecond] },
  { ...RATE_CHART, target: 'chart-scans', lines: [({ scansPerSecond }) => scansPerSecond] },
  {
    ...SHARE_CHART,
    target: 'chart-answered',
    lines: [successRate],
    select: ({ partition, levels }) => partition?.largest ?? levels,
  },
  { ...SHARE_CHART, target: 'chart-cut-off', lines: [successRate], select: ({ partition }) => partition?.others },
  { ...SHARE_CHART, target: 'chart-stale', lines: [staleShareOf] },
];

export class Charts {
  readonly #samplesBySource: Record<MetricsSource, ChartSample[]> = { traffic: [], demo: [] };
  #source: MetricsSource = 'traffic';
  #faults: readonly FaultView[] = [];
  #plots: uPlotType[] = [];
  readonly #timeline = byId('timeline');
  /** Server time minus browser time. Lets the charts scroll between updates, even if the clocks differ. */
  #serverClockOffsetMs = 0;

  constructor() {
    byId('legend').append(
      ...LEVELS.map((level) => el('span', { class: `key level-${level}` }, el('i', { class: `dash-${level}` }), level)),
    );
    this.#createPlots();
    const observer = new ResizeObserver(() => this.#resize());
    for (const { target } of CHART_SPECS) observer.observe(byId(target));
  }

  /** Rebuilds the charts with the current theme's colours. */
  restyle(): void {
    for (const plot of this.#plots) plot.destroy();
    this.#createPlots();
    this.#draw();
  }

  add(source: MetricsSource, seconds: readonly ChartSample[]): void {
    const known = this.#samplesBySource[source];
    const last = known.at(-1)?.atMs ?? 0;
    this.#samplesBySource[source] = [...known, ...seconds.filter(({ atMs }) => atMs > last)].slice(-2 * SHOWN_SECONDS);
  }

  show({ faults, nowMs }: ConsoleView, source: MetricsSource): void {
    this.#serverClockOffsetMs = nowMs - Date.now();
    this.#faults = faults;
    this.#source = source;
    const hasPartition = this.#samplesBySource[source].some(
      ({ atMs, partition }) => partition !== undefined && nowMs - atMs < SHOWN_SECONDS * 1_000,
    );
    setAttributes(byId('chart-cut-off').parentElement!, { hidden: !hasPartition });
    setAttributes(byId('chart-scans').parentElement!, { hidden: source === 'demo' });
    setText(byId('success-caption'), hasPartition ? 'Success, largest side' : 'Success rate');
    setText(byId('latency-place'), source === 'demo' ? 'clients' : 'nodes');
    this.#draw();
  }

  #createPlots(): void {
    this.#plots = CHART_SPECS.map((kind) => {
      const target = byId(kind.target);
      return new uPlot(this.#options(kind, target.clientWidth), [[]] as unknown as uPlotType.AlignedData, target);
    });
  }

  #options({ lines, scale, height, label, ticks }: ChartSpec, width: number): uPlotType.Options {
    const axis = { stroke: colour('--muted'), grid: { stroke: colour('--line'), width: 1 }, ticks: { show: false } };
    const font = `11px ${getComputedStyle(document.body).fontFamily}`;
    const isPair = lines.length === 2;
    return {
      width,
      height,
      padding: [6, RIGHT_PADDING_PX, 0, 0],
      legend: { show: false },
      cursor: { sync: { key: 'levels' }, drag: { x: false, y: false }, points: { show: false } },
      scales: { x: { range: () => this.#range() }, y: scale },
      axes: [
        {
          ...axis,
          font,
          size: 22,
          splits: () => this.#timeTicks(),
          values: () => TIME_TICKS_SECONDS.map(timeTickLabel),
        },
        {
          ...axis,
          font,
          size: AXIS_WIDTH,
          splits: (_, __, min, max) => ticks?.filter((tick) => tick >= min && tick <= max) ?? [0, max / 2, max],
          values: (_, at) => at.map(label),
          filter: (_, at) => at,
        },
      ],
      series: [
        {},
        ...LEVELS.flatMap((level) =>
          lines.map((_, index) => ({
            stroke: index === 0 ? colour(`--${level.toLowerCase()}`) : 'transparent',
            width: 2,
            dash: DASHES[level],
            points: {
              show: index === 0,
              size: 4,
              fill: colour(`--${level.toLowerCase()}`),
              filter: (plot: uPlotType, at: number) => isolatedPoints(plot.data[at]!),
            },
          })),
        ),
      ],
      bands: isPair
        ? LEVELS.map((level, index) => ({
            series: [2 * index + 2, 2 * index + 1] as [number, number],
            fill: colour(`--${level.toLowerCase()}-veil`),
          }))
        : [],
      hooks: { drawClear: [(plot) => this.#drawFaults(plot)] },
    };
  }

  #draw(): void {
    for (const [index, { lines, select }] of CHART_SPECS.entries()) {
      const { times, columns } = columnsOf(this.#samplesBySource[this.#source], LEVELS, lines, select);
      this.#plots[index]?.setData([times, ...columns] as uPlotType.AlignedData);
    }
    this.#drawTimeline();
  }

  #resize(): void {
    for (const [index, { target, height }] of CHART_SPECS.entries()) {
      const width = byId(target).clientWidth;
      if (width > 0) this.#plots[index]?.setSize({ width, height });
    }
    this.#drawTimeline();
  }

  #range(): [number, number] {
    const now = (Date.now() + this.#serverClockOffsetMs) / 1_000;
    return [now - SHOWN_SECONDS, now];
  }

  #timeTicks(): number[] {
    const [, now] = this.#range();
    return TIME_TICKS_SECONDS.map((before) => now - before);
  }

  #drawFaults(plot: uPlotType): void {
    const { ctx, bbox } = plot;
    ctx.save();
    ctx.fillStyle = colour('--fault-veil');
    for (const { fromMs, toMs } of this.#faults) {
      const from = Math.max(bbox.left, plot.valToPos(fromMs / 1_000, 'x', true));
      const to = toMs === undefined ? bbox.left + bbox.width : plot.valToPos(toMs / 1_000, 'x', true);
      if (to > from) ctx.fillRect(from, bbox.top, Math.max(2, to - from), bbox.height);
    }
    ctx.restore();
  }

  /** Draws the fault labels, moving overlapping labels to additional rows. */
  #drawTimeline(): void {
    const [from, to] = this.#range();
    const shown = this.#faults.filter(({ toMs }) => toMs === undefined || toMs / 1_000 > from);
    const rowEnds: number[] = [];
    const marks = shown.map((fault) => {
      const left = Math.max(0, (fault.fromMs / 1_000 - from) / (to - from));
      const right = fault.toMs === undefined ? 1 : (fault.toMs / 1_000 - from) / (to - from);
      const begins = left > 0.84 ? left - 0.14 : left;
      const found = rowEnds.findIndex((end) => end <= begins);
      const row = found < 0 ? rowEnds.length : found;
      rowEnds[row] = Math.max(right, begins + 0.14);
      const isOver = fault.toMs !== undefined;
      const name = `fault ${fault.kind}${isOver ? ' over' : ''}${left > 0.84 ? ' late' : ''}`;
      const mark = el('span', { class: name, title: fault.label }, el('span', {}, fault.label));
      mark.style.left = `${left * 100}%`;
      mark.style.width = `${Math.max(0.002, right - left) * 100}%`;
      mark.style.top = `${row * 20}px`;
      return mark;
    });
    this.#timeline.style.height = `${Math.max(1, Math.min(3, rowEnds.length)) * 20}px`;
    this.#timeline.replaceChildren(...marks);
  }
}

/** Rounds up to one significant digit. */
function roundedUp(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(value));
  return Math.ceil(value / unit) * unit;
}

function timeTickLabel(before: number): string {
  return before === 0 ? 'now' : `−${before} s`;
}

function colour(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(name).trim();
}
