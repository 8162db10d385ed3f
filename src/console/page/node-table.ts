/** Table of each node's version, key count, disk use and memory. */
import type { ConsoleView, NodeView } from '../api.js';
import { byId, el, setChildren } from './dom.js';
import { bytes } from './format.js';

export function showNodeTable({ nodes, zones }: ConsoleView): void {
  const zoneIndex = ({ zone }: NodeView): number => zones.findIndex(({ name }) => name === zone);
  setChildren(byId('usage'), nodes.toSorted((a, b) => zoneIndex(a) - zoneIndex(b)).map(rowOf));
}

function rowOf({ id, zone, version, keys, diskBytes, memoryBytes }: NodeView): HTMLElement {
  const sizes = [diskBytes, memoryBytes].map((size) => (size === undefined ? undefined : bytes(size)));
  const cells = [version, keys?.toLocaleString('en'), ...sizes].map((text) =>
    el('td', {}, text ?? el('small', {}, 'unknown')),
  );
  return el('tr', {}, el('th', { scope: 'row' }, id, ' ', el('small', {}, zone)), ...cells);
}
