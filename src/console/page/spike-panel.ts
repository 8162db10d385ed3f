/** The button that starts a spike, and the chart of the latest spike. */
import type { ConsoleView, SpikeView } from '../api.js';
import { byId, el, setAttributes, setChildren, setText, svg } from './dom.js';

const SERIES = [
  ['offered', 'offered'],
  ['succeeded', 'goodput'],
  ['refused', 'refused'],
  ['unknown', 'unknown'],
] as const;
const WIDTH = 360;
const HEIGHT = 130;
/** Room for the label above the highest point. */
const TOP = 16;
/** The planned length of a spike with the load before and after it. Late replies extend the axis. */
const SECONDS_MIN = 18;

export class SpikePanel {
  constructor(start: () => void) {
    byId('spike-start').addEventListener('click', start);
    byId('spike-legend').append(
      ...SERIES.map(([field, label]) => el('span', { class: `key ${field}` }, el('i'), label)),
    );
  }

  show({ spike, load }: ConsoleView): void {
    setAttributes(byId('spike-start'), { disabled: !load.running || spike?.isRunning === true });
    setAttributes(byId('spike-figure'), { hidden: (spike?.timeline.length ?? 0) === 0 });
    if (spike === undefined) return;
    setText(byId('spike-status'), statusOf(spike));
    setChildren(byId('spike-chart', SVGElement), shapesOf(spike));
  }
}

const count = (value: number): string => Math.round(value).toLocaleString('en');

function statusOf({ isRunning, problem, capacityPerSecond, timeline }: SpikeView): string {
  if (problem !== undefined) return problem;
  if (capacityPerSecond === undefined) return 'Warming up the nodes and measuring their capacity, for 15 to 30 s …';
  const totals = SERIES.map(([field]) => `${count(timeline.reduce((sum, one) => sum + one[field], 0))} ${field}`);
  return `Capacity: ${count(capacityPerSecond)} puts/s. ${isRunning ? 'So far' : 'In all'}: ${totals.join(', ')}.`;
}

function shapesOf({ capacityPerSecond = 0, timeline }: SpikeView): SVGElement[] {
  const peak = Math.max(1, capacityPerSecond, ...timeline.flatMap((one) => SERIES.map(([field]) => one[field])));
  const step = WIDTH / Math.max(SECONDS_MIN, timeline.length);
  const yOf = (rate: number): number => HEIGHT - 1 - (rate / peak) * (HEIGHT - TOP);
  const [x, y] = [timeline.filter(({ phase }) => phase === 'before').length * step, yOf(capacityPerSecond)];
  return [
    svg('rect', { x, width: timeline.filter(({ phase }) => phase === 'spike').length * step, height: HEIGHT }),
    svg('line', { x2: WIDTH, y1: y, y2: y }),
    svg('text', { y: TOP - 4 }, `${count(peak)}/s`),
    svg('text', { x: WIDTH, y: y - 4, 'text-anchor': 'end' }, 'capacity'),
    ...SERIES.map(([field]) => {
      const points = timeline.map((one, index) => `${(index + 0.5) * step},${yOf(one[field])}`).join(' ');
      return svg('polyline', { class: field, points });
    }),
  ];
}
