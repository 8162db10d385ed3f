/** Diagram of a cluster with zones. Click a zone or node to select it, or a link to cut it. */
import type { ConsoleView, LinkView, ZoneView } from '../api.js';
import { LinkShape, NodeShape } from './diagram-shapes.js';
import { byId, makePressable, setAttributes, svg } from './dom.js';
import type { DiagramSelection } from './node-panel.js';
import { linkBetween, ZoneLayout } from './zone-layout.js';

interface ZoneActions {
  pick(picked: DiagramSelection): void;
  /** The ends of `link` are zones. */
  toggleLink(link: LinkView): void;
}

type ElementUpdater = (view: ConsoleView, picked: DiagramSelection) => void;

export class ZoneDiagram {
  readonly #root = byId('zones', SVGSVGElement);
  #renderedZonesJson = '';
  /** One function per element of the diagram. */
  #elementUpdaters: ElementUpdater[] = [];

  constructor(private readonly actions: ZoneActions) {}

  show(view: ConsoleView, picked: DiagramSelection): void {
    setAttributes(this.#root, { hidden: view.zones.length === 0 });
    if (view.zones.length === 0) return;
    const shape = JSON.stringify(view.zones.map(({ name, nodes }) => [name, nodes]));
    if (shape !== this.#renderedZonesJson) this.#build(view.zones);
    this.#renderedZonesJson = shape;
    this.#root.classList.toggle('direct', !view.cluster.canCut);
    for (const update of this.#elementUpdaters) update(view, picked);
  }

  #build(zones: readonly ZoneView[]): void {
    const layout = new ZoneLayout(zones.map(({ nodes }) => nodes.length));
    this.#root.replaceChildren();
    setAttributes(this.#root, { viewBox: layout.viewBox });
    this.#elementUpdaters = [
      ...zones.flatMap((_, other) => zones.slice(0, other).map((__, one) => this.#addLink(layout, one, other))),
      ...zones.flatMap((zone, at) => [
        this.#addZone(layout, at, zone),
        ...zone.nodes.map((id, index) => this.#addNode(layout, at, index, id)),
      ]),
    ];
  }

  #addLink(layout: ZoneLayout, one: number, other: number): ElementUpdater {
    const mark = new LinkShape();
    let link: LinkView;
    mark.moveTo(layout.linkEnds(one, other));
    makePressable(mark.root, () => this.actions.toggleLink(link));
    this.#root.append(mark.root);
    return ({ zones, links, cluster }) => {
      link = linkBetween(zones[one]!, zones[other]!, links);
      mark.show(link, cluster.canCut);
    };
  }

  #addZone({ width, height, corners }: ZoneLayout, at: number, { name, nodes }: ZoneView): ElementUpdater {
    const { x, y } = corners[at]!;
    const box = svg(
      'g',
      { class: 'zone', role: 'button', tabindex: 0, 'data-zone': name, 'aria-label': `Zone ${name}` },
      svg('rect', { x, y, width, height, rx: 18 }),
      svg('text', { x: x + width / 2, y: y + 25 }, name),
    );
    makePressable(box, () => this.actions.pick({ zone: name }));
    this.#root.append(box);
    return ({ apart }, picked) => {
      box.classList.toggle(
        'apart',
        nodes.every((id) => apart.includes(id)),
      );
      setAttributes(box, { 'aria-pressed': String(picked.zone === name) });
    };
  }

  #addNode(layout: ZoneLayout, zone: number, index: number, id: string): ElementUpdater {
    const mark = new NodeShape(id);
    mark.moveTo(layout.nodeAt(zone, index));
    makePressable(mark.root, () => this.actions.pick({ node: id }));
    this.#root.append(mark.root);
    return ({ nodes, apart }, picked) =>
      mark.show(
        nodes.find((node) => node.id === id)!,
        picked.node === id,
        apart.includes(id),
      );
  }
}
