/** Geometry and link summaries for the zone diagram: one box per zone, arranged in a circle. */
import type { ConsoleView, LinkView, ZoneView } from '../api.js';
import type { Point } from './ring-geometry.js';

const NODE_CELL_PX = 76;
const PADDING = 8;
const TITLE_HEIGHT = 32;
const WIDTH_MIN = 180;
/** Space between neighbouring boxes, for the label of their link. */
const ZONE_GAP_PX = 120;

export class ZoneLayout {
  readonly width: number;
  readonly height: number;
  /** The top left corner of each box. */
  readonly corners: readonly Point[];
  readonly #columns: number;

  /** `sizes` has the number of nodes in each zone. */
  constructor(sizes: readonly number[]) {
    const max = Math.max(...sizes);
    this.#columns = Math.ceil(Math.sqrt(max));
    this.width = Math.max(WIDTH_MIN, this.#columns * NODE_CELL_PX + 2 * PADDING);
    this.height = TITLE_HEIGHT + Math.ceil(max / this.#columns) * NODE_CELL_PX + PADDING;
    const radius = sizes.length === 1 ? 0 : 0.5 / Math.sin(Math.PI / sizes.length);
    this.corners = sizes.map((_, index) => {
      const angle = (index / sizes.length) * 2 * Math.PI;
      return {
        x: radius * (this.width + ZONE_GAP_PX) * Math.sin(angle),
        y: -radius * (this.height + ZONE_GAP_PX) * Math.cos(angle),
      };
    });
  }

  get viewBox(): string {
    const [xs, ys] = [this.corners.map(({ x }) => x), this.corners.map(({ y }) => y)];
    const [left, top] = [Math.min(...xs) - PADDING, Math.min(...ys) - PADDING];
    return [
      left,
      top,
      Math.max(...xs) + this.width + PADDING - left,
      Math.max(...ys) + this.height + PADDING - top,
    ].join(' ');
  }

  nodeAt(zone: number, index: number): Point {
    const { x, y } = this.corners[zone]!;
    const [column, row] = [index % this.#columns, Math.floor(index / this.#columns)];
    return {
      x: x + this.width / 2 + (column + 0.5 - this.#columns / 2) * NODE_CELL_PX,
      y: y + TITLE_HEIGHT + (row + 0.5) * NODE_CELL_PX,
    };
  }

  /** The ends of a link, from the edge of one box to the edge of the other. */
  linkEnds(one: number, other: number): { readonly from: Point; readonly to: Point } {
    const [a, b] = [this.corners[one]!, this.corners[other]!];
    const [dx, dy] = [b.x - a.x, b.y - a.y];
    const inside = Math.min(this.width / Math.abs(dx), this.height / Math.abs(dy)) / 2;
    const at = (part: number): Point => ({ x: a.x + this.width / 2 + part * dx, y: a.y + this.height / 2 + part * dy });
    return { from: at(inside), to: at(1 - inside) };
  }
}

/** Summarizes the links between two zones as one link, with their median round-trip time. */
export function linkBetween(one: ZoneView, other: ZoneView, all: ConsoleView['links']): LinkView {
  const links = all.filter(({ a, b }) => [one, other].every(({ nodes }) => nodes.includes(a) || nodes.includes(b)));
  const ends = { a: one.name, b: other.name };
  const faults = links.flatMap(({ fault }) => fault ?? []);
  if (faults.length > 0) {
    const fault = new Set(faults).size === 1 && !faults[0]!.includes('>') ? faults[0]! : 'faulty';
    const state = links.every((link) => link.state === 'cut') ? 'cut' : 'hurt';
    return {
      ...ends,
      state,
      fault: faults.length === links.length ? fault : `${faults.length} of ${links.length} ${fault}`,
    };
  }
  const working = links.filter(({ state }) => state === 'up');
  const times = working.flatMap(({ roundTripMs }) => roundTripMs ?? []).sort((x, y) => x - y);
  const otherwise = links.some(({ state }) => state === 'unknown') ? 'unknown' : 'lost';
  return { ...ends, state: working.length > 0 ? 'up' : otherwise, roundTripMs: times[Math.floor(times.length / 2)] };
}
