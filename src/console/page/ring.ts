/** Interactive cluster diagram. Click a link to cut it, click a node to select it, or drag a node out to isolate it. */
import type { ConsoleView, LinkView, NodeView } from '../api.js';
import { byId, pressable, set, svg } from './dom.js';
import { LinkMark, NodeMark } from './diagram-marks.js';
import {
  CENTRE,
  isApartAt,
  linkEnds,
  restingPosition,
  RING_RADIUS,
  partitionLine,
  type Point,
} from './ring-geometry.js';

interface RingActions {
  pick(node: string): void;
  toggleLink(link: LinkView): void;
  /** Isolates the nodes. Resolves when the server responds. */
  isolate(nodes: readonly string[]): Promise<void>;
}

/** Minimum pointer movement that counts as a drag. */
const DRAG_FROM = 8;

export class RingDiagram {
  readonly #root = byId('ring', SVGSVGElement);
  readonly #nodes = new Map<string, NodeMark>();
  readonly #links = new Map<string, LinkMark>();
  readonly #divider = svg('line', { class: 'wall' });
  #view: ConsoleView | undefined;
  /** The requested partition, shown until the server responds so that dragged nodes do not jump back. */
  #wanted: readonly string[] | undefined;
  #dragged: { readonly node: string; at: Point; hasMoved: boolean; readonly from: Point } | undefined;

  constructor(private readonly actions: RingActions) {
    this.#root.append(svg('circle', { class: 'orbit', cx: CENTRE.x, cy: CENTRE.y, r: RING_RADIUS }), this.#divider);
    this.#root.addEventListener('pointermove', (event) => this.#drag(event));
    this.#root.addEventListener('pointerup', () => this.#drop());
    this.#root.addEventListener('pointercancel', () => this.#drop());
  }

  show(view: ConsoleView, picked: string | undefined): void {
    set(this.#root, { hidden: view.zones.length > 0 });
    if (view.zones.length > 0) return;
    this.#view = view;
    this.#root.classList.toggle('direct', !view.cluster.canCut);
    for (const link of view.links) this.#linkMark(link).show(link, view.cluster.canCut);
    for (const node of view.nodes) this.#nodeMark(node).show(node, node.id === picked, view.apart.includes(node.id));
    forgetOthers(this.#nodes, new Set(view.nodes.map(({ id }) => id)));
    forgetOthers(this.#links, new Set(view.links.map(nameOf)));
    this.#place();
  }

  #nodeMark({ id }: NodeView): NodeMark {
    let mark = this.#nodes.get(id);
    if (mark === undefined) {
      mark = new NodeMark(id);
      this.#nodes.set(id, mark);
      this.#root.append(mark.root);
      mark.root.addEventListener('pointerdown', (event) => this.#startDrag(id, event));
      pressable(mark.root, () => this.actions.pick(id));
    }
    return mark;
  }

  #linkMark({ a, b }: LinkView): LinkMark {
    const name = nameOf({ a, b });
    let mark = this.#links.get(name);
    if (mark === undefined) {
      mark = new LinkMark();
      this.#links.set(name, mark);
      // Draw links below the nodes but above the partition line, which would otherwise cover their labels.
      this.#divider.after(mark.root);
      pressable(mark.root, () => {
        const link = this.#view?.links.find((one) => one.a === a && one.b === b);
        if (link !== undefined) this.actions.toggleLink(link);
      });
    }
    return mark;
  }

  #place(): void {
    const view = this.#view;
    if (view === undefined) return;
    const apart = this.#apartNow(view);
    const at = new Map(view.nodes.map(({ id }, index) => [id, this.#positionOf(id, index, view, apart)]));
    for (const [id, point] of at) this.#nodes.get(id)!.moveTo(point);
    for (const { a, b } of view.links) this.#links.get(nameOf({ a, b }))!.moveTo(linkEnds(at.get(a)!, at.get(b)!));
    const pick = (isApart: boolean): Point[] => [...at].filter(([id]) => apart.has(id) === isApart).map(([, p]) => p);
    const divider = partitionLine(pick(true), pick(false));
    set(this.#divider, { x1: divider?.from.x, y1: divider?.from.y, x2: divider?.to.x, y2: divider?.to.y });
    this.#divider.classList.toggle('shown', divider !== undefined);
  }

  #positionOf(id: string, index: number, view: ConsoleView, apart: ReadonlySet<string>): Point {
    if (this.#dragged?.node === id && this.#dragged.hasMoved) return this.#dragged.at;
    return restingPosition(index, view.nodes.length, apart.has(id));
  }

  /** Returns the nodes that would be isolated if the drag ended now. */
  #apartNow(view: ConsoleView): Set<string> {
    const apart = new Set(this.#wanted ?? view.apart);
    if (this.#dragged?.hasMoved !== true) return apart;
    if (isApartAt(this.#dragged.at)) apart.add(this.#dragged.node);
    else apart.delete(this.#dragged.node);
    return apart;
  }

  #startDrag(node: string, event: PointerEvent): void {
    if (this.#view?.cluster.canCut !== true || event.button !== 0) return;
    const at = this.#pointOf(event);
    this.#dragged = { node, at, from: at, hasMoved: false };
  }

  #drag(event: PointerEvent): void {
    const dragged = this.#dragged;
    if (dragged === undefined) return;
    dragged.at = this.#pointOf(event);
    if (Math.hypot(dragged.at.x - dragged.from.x, dragged.at.y - dragged.from.y) > DRAG_FROM && !dragged.hasMoved) {
      dragged.hasMoved = true;
      // Capture the pointer to keep receiving moves outside the diagram.
      this.#root.setPointerCapture(event.pointerId);
    }
    if (dragged.hasMoved) this.#place();
  }

  #drop(): void {
    const view = this.#view;
    if (view === undefined || this.#dragged === undefined) return;
    const apart = this.#apartNow(view);
    const { hasMoved } = this.#dragged;
    this.#dragged = undefined;
    const isOther = apart.size !== view.apart.length || view.apart.some((id) => !apart.has(id));
    if (hasMoved && isOther) {
      const wanted = (this.#wanted = [...apart]);
      void this.actions.isolate(wanted).finally(() => {
        if (this.#wanted === wanted) this.#wanted = undefined;
        this.#place();
      });
    }
    this.#place();
  }

  #pointOf(event: PointerEvent): Point {
    const matrix = this.#root.getScreenCTM();
    return matrix === null ? CENTRE : new DOMPoint(event.clientX, event.clientY).matrixTransform(matrix.inverse());
  }
}

function nameOf({ a, b }: Pick<LinkView, 'a' | 'b'>): string {
  return `${a}-${b}`;
}

/** Removes the elements of nodes or links that are no longer in the cluster. */
function forgetOthers(marks: Map<string, { readonly root: SVGElement }>, present: ReadonlySet<string>): void {
  for (const [name, { root }] of marks) {
    if (present.has(name)) continue;
    root.remove();
    marks.delete(name);
  }
}
