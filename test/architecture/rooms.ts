import { cyclesIn } from './graph.js';
import { importGraph } from './imports.js';
import type { Sources } from './sources.js';

/**
 * Returns the import cycles between the modules of the given layers. Each direct subfolder of a layer is one module,
 * and so is each file at the layer's root.
 */
export function roomCycles(sources: Sources, layers: readonly string[]): string[] {
  const roomOf = (path: string): string => {
    const layer = layers.find((name) => path.startsWith(`${name}/`));
    if (layer === undefined) return path;
    const [room = '', ...below] = path.slice(layer.length + 1).split('/');
    return below.length === 0 ? path : `${layer}/${room}`;
  };
  const rooms = new Map<string, Set<string>>();
  for (const [path, targets] of importGraph(sources, ['types', 'code'])) {
    const room = roomOf(path);
    const entered = rooms.get(room) ?? new Set();
    for (const target of targets) if (roomOf(target) !== room) entered.add(roomOf(target));
    rooms.set(room, entered);
  }
  return cyclesIn(rooms);
}
