/** Diagram of a cluster with zones. Click a zone or node to select it, or a link to cut it. */
import type { ConsoleView, LinkView, ZoneView } from '../api.js';
import { LinkMark, NodeMark } from './diagram-marks.js';
import { byId, pressable, set, svg } from './dom.js';
import type { Picked } from './node-panel.js';
import { linkBetween, ZoneLayout } from './zone-layout.js';

interface ZoneActions {
  pick(picked: Picked): void;
  /** The ends of `link` are zones. */
  toggleLink(link: LinkView): void;
}

type Update = (view: ConsoleView, picked: Picked) => void;

export class ZoneDiagram {
  readonly #root = byId('zones', SVGSVGElement);
  #shape = '';
  /** One function per element of the diagram. */
  #updates: Update[] = [];

  constructor(private readonly actions: ZoneActions) {}

  show(view: ConsoleView, picked: Picked): void {
    set(this.#root, { hidden: view.zones.length === 0 });
    if (view.zones.length === 0) return;
    const shape = JSON.stringify(view.zones.map(({ name, nodes }) => [name, nodes]));
    if (shape !== this.#shape) this.#build(view.zones);
    this.#shape = shape;
    this.#root.classList.toggle('direct', !view.cluster.canCut);
    for (const update of this.#updates) update(view, picked);
  }

  #build(zones: readonly ZoneView[]): void {
    const layout = new ZoneLayout(zones.map(({ nodes }) => nodes.length));
    this.#root.replaceChildren();
    set(this.#root, { viewBox: layout.viewBox });
    this.#updates = [
      ...zones.flatMap((_, other) => zones.slice(0, other).map((__, one) => this.#addLink(layout, one, other))),
      ...zones.flatMap((zone, at) => [
        this.#addZone(layout, at, zone),
        ...zone.nodes.map((id, index) => this.#addNode(layout, at, index, id)),
      ]),
    ];
  }

  #addLink(layout: ZoneLayout, one: number, other: number): Update {
    const mark = new LinkMark();
    let link: LinkView;
    mark.moveTo(layout.linkEnds(one, other));
    pressable(mark.root, () => this.actions.toggleLink(link));
    this.#root.append(mark.root);
    return ({ zones, links, cluster }) => {
      link = linkBetween(zones[one]!, zones[other]!, links);
      mark.show(link, cluster.canCut);
    };
  }

  #addZone({ width, height, corners }: ZoneLayout, at: number, { name, nodes }: ZoneView): Update {
    const { x, y } = corners[at]!;
    const box = svg(
      'g',
      { class: 'zone', role: 'button', tabindex: 0, 'data-zone': name, 'aria-label': `Zone ${name}` },
      svg('rect', { x, y, width, height, rx: 18 }),
      svg('text', { x: x + width / 2, y: y + 25 }, name),
    );
    pressable(box, () => this.actions.pick({ zone: name }));
    this.#root.append(box);
    return ({ apart }, picked) => {
      box.classList.toggle(
        'apart',
        nodes.every((id) => apart.includes(id)),
      );
      set(box, { 'aria-pressed': String(picked.zone === name) });
    };
  }

  #addNode(layout: ZoneLayout, zone: number, index: number, id: string): Update {
    const mark = new NodeMark(id);
    mark.moveTo(layout.nodeAt(zone, index));
    pressable(mark.root, () => this.actions.pick({ node: id }));
    this.#root.append(mark.root);
    return ({ nodes, apart }, picked) =>
      mark.show(
        nodes.find((node) => node.id === id)!,
        picked.node === id,
        apart.includes(id),
      );
  }
}
