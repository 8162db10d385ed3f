/** Interactive cluster diagram. Click a link to cut it, click a node to select it, or drag a node out to isolate it. */
import type { ConsoleView, LinkView, NodeView } from '../api.js';
import { byId, makePressable, setAttributes, svg } from './dom.js';
import { LinkShape, NodeShape } from './diagram-shapes.js';
import {
  CENTRE,
  isInIsolationArea,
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
const DRAG_THRESHOLD_PX = 8;

export class RingDiagram {
  readonly #root = byId('ring', SVGSVGElement);
  readonly #nodes = new Map<string, NodeShape>();
  readonly #links = new Map<string, LinkShape>();
  readonly #divider = svg('line', { class: 'wall' });
  #view: ConsoleView | undefined;
  /** The requested partition, shown until the server responds so that dragged nodes do not jump back. */
  #requestedIsolation: readonly string[] | undefined;
  #dragged: { readonly node: string; at: Point; hasMoved: boolean; readonly from: Point } | undefined;

  constructor(private readonly actions: RingActions) {
    this.#root.append(svg('circle', { class: 'orbit', cx: CENTRE.x, cy: CENTRE.y, r: RING_RADIUS }), this.#divider);
    this.#root.addEventListener('pointermove', (event) => this.#drag(event));
    this.#root.addEventListener('pointerup', () => this.#drop());
    this.#root.addEventListener('pointercancel', () => this.#drop());
  }

  show(view: ConsoleView, picked: string | undefined): void {
    setAttributes(this.#root, { hidden: view.zones.length > 0 });
    if (view.zones.length > 0) return;
    this.#view = view;
    this.#root.classList.toggle('direct', !view.cluster.canCut);
    for (const link of view.links) this.#ensureLinkShape(link).show(link, view.cluster.canCut);
    for (const node of view.nodes)
      this.#ensureNodeShape(node).show(node, node.id === picked, view.apart.includes(node.id));
    removeObsoleteShapes(this.#nodes, new Set(view.nodes.map(({ id }) => id)));
    removeObsoleteShapes(this.#links, new Set(view.links.map(nameOf)));
    this.#positionShapes();
  }

  #ensureNodeShape({ id }: NodeView): NodeShape {
    let mark = this.#nodes.get(id);
    if (mark === undefined) {
      mark = new NodeShape(id);
      this.#nodes.set(id, mark);
      this.#root.append(mark.root);
      mark.root.addEventListener('pointerdown', (event) => this.#startDrag(id, event));
      makePressable(mark.root, () => this.actions.pick(id));
    }
    return mark;
  }

  #ensureLinkShape({ a, b }: LinkView): LinkShape {
    const name = nameOf({ a, b });
    let mark = this.#links.get(name);
    if (mark === undefined) {
      mark = new LinkShape();
      this.#links.set(name, mark);
      // Draw links below the nodes but above the partition line, which would otherwise cover their labels.
      this.#divider.after(mark.root);
      makePressable(mark.root, () => {
        const link = this.#view?.links.find((one) => one.a === a && one.b === b);
        if (link !== undefined) this.actions.toggleLink(link);
      });
    }
    return mark;
  }

  #positionShapes(): void {
    const view = this.#view;
    if (view === undefined) return;
    const apart = this.#isolatedNodesIfDropped(view);
    const at = new Map(view.nodes.map(({ id }, index) => [id, this.#positionOf(id, index, view, apart)]));
    for (const [id, point] of at) this.#nodes.get(id)!.moveTo(point);
    for (const { a, b } of view.links) this.#links.get(nameOf({ a, b }))!.moveTo(linkEnds(at.get(a)!, at.get(b)!));
    const pick = (isApart: boolean): Point[] => [...at].filter(([id]) => apart.has(id) === isApart).map(([, p]) => p);
    const divider = partitionLine(pick(true), pick(false));
    setAttributes(this.#divider, { x1: divider?.from.x, y1: divider?.from.y, x2: divider?.to.x, y2: divider?.to.y });
    this.#divider.classList.toggle('shown', divider !== undefined);
  }

  #positionOf(id: string, index: number, view: ConsoleView, apart: ReadonlySet<string>): Point {
    if (this.#dragged?.node === id && this.#dragged.hasMoved) return this.#dragged.at;
    return restingPosition(index, view.nodes.length, apart.has(id));
  }

  /** Returns the nodes that would be isolated if the drag ended now. */
  #isolatedNodesIfDropped(view: ConsoleView): Set<string> {
    const apart = new Set(this.#requestedIsolation ?? view.apart);
    if (this.#dragged?.hasMoved !== true) return apart;
    if (isInIsolationArea(this.#dragged.at)) apart.add(this.#dragged.node);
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
    if (
      Math.hypot(dragged.at.x - dragged.from.x, dragged.at.y - dragged.from.y) > DRAG_THRESHOLD_PX &&
      !dragged.hasMoved
    ) {
      dragged.hasMoved = true;
      // Capture the pointer to keep receiving moves outside the diagram.
      this.#root.setPointerCapture(event.pointerId);
    }
    if (dragged.hasMoved) this.#positionShapes();
  }

  #drop(): void {
    const view = this.#view;
    if (view === undefined || this.#dragged === undefined) return;
    const apart = this.#isolatedNodesIfDropped(view);
    const { hasMoved } = this.#dragged;
    this.#dragged = undefined;
    const isOther = apart.size !== view.apart.length || view.apart.some((id) => !apart.has(id));
    if (hasMoved && isOther) {
      const wanted = (this.#requestedIsolation = [...apart]);
      void this.actions.isolate(wanted).finally(() => {
        if (this.#requestedIsolation === wanted) this.#requestedIsolation = undefined;
        this.#positionShapes();
      });
    }
    this.#positionShapes();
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
function removeObsoleteShapes(marks: Map<string, { readonly root: SVGElement }>, present: ReadonlySet<string>): void {
  for (const [name, { root }] of marks) {
    if (present.has(name)) continue;
    root.remove();
    marks.delete(name);
  }
}
