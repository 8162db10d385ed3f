/** Derives the sides of a partition, and readable fault labels, from the faults on individual links. */
import type { LinkFault } from './ports.js';
import { withZoneNames } from './zones.js';

export class LinkFaultSummary {
  /** Groups of directly or indirectly connected nodes, in node order. */
  readonly sides: readonly (readonly string[])[];

  constructor(
    private readonly nodes: readonly string[],
    private readonly faults: readonly LinkFault[],
    /** The nodes of each zone. Labels name a zone instead of all its nodes. */
    private readonly zones: ReadonlyMap<string, readonly string[]> = new Map(),
  ) {
    this.sides = this.#findConnectedGroups();
  }

  /** Describes the faults on the link between two nodes. Returns undefined if there are none. */
  between(a: string, b: string): { readonly isCut: boolean; readonly text: string } | undefined {
    const [there, back] = [this.#faultsInDirection(a, b), this.#faultsInDirection(b, a)];
    const isCut = [...there, ...back].some((fault) => fault.isCut);
    // If the link is cut, leave its other faults, such as added latency, out of the description.
    const description = (faults: readonly LinkFault[]): string =>
      [...new Set(faults.filter((one) => one.isCut || !isCut).map(({ text }) => text))].join(', ');
    const [one, other] = [description(there), description(back)];
    if (one === '' && other === '') return undefined;
    if (one === other) return { isCut, text: one };
    const ways = [one && `${a} > ${b} ${one}`, other && `${b} > ${a} ${other}`];
    return { isCut, text: ways.filter((way) => way !== '').join(', ') };
  }

  /** Returns the injected latency that all links between these nodes and the others share in both directions. */
  slowMsOf(...group: readonly string[]): number {
    const others = this.nodes.filter((other) => !group.includes(other));
    const ways = others.flatMap((other) =>
      group.flatMap((node) => [this.#faultsInDirection(node, other), this.#faultsInDirection(other, node)]),
    );
    return ways.length === 0 ? 0 : Math.min(...ways.map((way) => Math.max(0, ...way.map(({ slowMs }) => slowMs))));
  }

  /**
   * Returns the nodes that the diagram shows as isolated. Uses the operator's selection (`drawn`) if it matches the
   * actual network partition, and otherwise all nodes outside the largest connected group.
   */
  apart(drawn: readonly string[]): readonly string[] {
    if (this.sides.length < 2) return [];
    const keepsSidesIntact = this.sides.every((side) => new Set(side.map((node) => drawn.includes(node))).size === 1);
    if (keepsSidesIntact && drawn.length > 0 && drawn.length < this.nodes.length) return drawn;
    const max = Math.max(...this.sides.map((side) => side.length));
    const rest = this.sides.findLast((side) => side.length === max);
    return this.sides.filter((side) => side !== rest).flat();
  }

  /**
   * Returns display labels for the link faults: first the network partition, if any (`n1 | n2 n3`), then one label per
   * remaining kind of fault.
   */
  labels(): string[] {
    const parties = [...new Set([...this.nodes, ...this.faults.flatMap(({ from, to }) => [from, to])])];
    const byText = new Map<string, (readonly [string, string])[]>();
    for (const [index, a] of parties.entries()) {
      for (const b of parties.slice(index + 1)) {
        const fault = this.between(a, b);
        if (fault === undefined || (fault.isCut && this.#crossesPartition(a, b))) continue;
        byText.set(fault.text, [...(byText.get(fault.text) ?? []), [a, b]]);
      }
    }
    const partition =
      this.sides.length < 2 ? [] : [this.sides.map((side) => withZoneNames(side, this.zones).join(' ')).join(' | ')];
    return [...partition, ...[...byText].map(([text, links]) => this.#label(text, links))];
  }

  #label(text: string, links: readonly (readonly [string, string])[]): string {
    // The text of a one-way fault already names its endpoints.
    if (text.includes('>')) return text;
    const node = this.nodes.find((one) => links.every((link) => link.includes(one)));
    if (links.length > 1 && links.length === this.nodes.length - 1 && node !== undefined) return `${node} ${text}`;
    const isAll = links.length > 1 && links.length === (this.nodes.length * (this.nodes.length - 1)) / 2;
    return `${isAll ? 'every link' : this.#linkNames(links).join(', ')} ${text}`;
  }

  /** Names the links, using one name for two zones if all links between them are included. */
  #linkNames(links: readonly (readonly [string, string])[]): string[] {
    const has = (a: string, b: string): boolean => links.some((link) => link.includes(a) && link.includes(b));
    const names = links.map(([a, b]) => {
      const [one, other] = [...this.zones].filter(([, nodes]) => nodes.includes(a) || nodes.includes(b));
      const isComplete = one && other && one[1].every((from) => other[1].every((to) => has(from, to)));
      return isComplete ? `${one[0]}—${other[0]}` : `${a}—${b}`;
    });
    return [...new Set(names)];
  }

  #faultsInDirection(from: string, to: string): readonly LinkFault[] {
    return this.faults.filter((fault) => fault.from === from && fault.to === to);
  }

  #crossesPartition(a: string, b: string): boolean {
    const sideOf = (node: string) => this.sides.find((side) => side.includes(node));
    return this.nodes.includes(a) && this.nodes.includes(b) && sideOf(a) !== sideOf(b);
  }

  #findConnectedGroups(): string[][] {
    const isCut = (from: string, to: string): boolean => this.#faultsInDirection(from, to).some((fault) => fault.isCut);
    const sides: string[][] = [];
    const left = new Set(this.nodes);
    for (const first of this.nodes) {
      if (!left.delete(first)) continue;
      const side = [first];
      // Breadth-first search: `side` grows during the iteration.
      for (const one of side) {
        for (const other of left) {
          if (isCut(one, other) && isCut(other, one)) continue;
          left.delete(other);
          side.push(other);
        }
      }
      sides.push(this.nodes.filter((node) => side.includes(node)));
    }
    return sides;
  }
}
