import { cyclesIn } from './graph.js';
import { importGraph } from './imports.js';
import type { Sources } from './sources.js';

/**
 * Returns the import cycles between the modules of the given layers. Each direct subfolder of a layer is one module,
 * and so is each file at the layer's root.
 */
export function folderCycles(sources: Sources, layers: readonly string[]): string[] {
  const moduleOf = (path: string): string => {
    const layer = layers.find((name) => path.startsWith(`${name}/`));
    if (layer === undefined) return path;
    const [room = '', ...below] = path.slice(layer.length + 1).split('/');
    return below.length === 0 ? path : `${layer}/${room}`;
  };
  const modules = new Map<string, Set<string>>();
  for (const [path, targets] of importGraph(sources, ['types', 'code'])) {
    const moduleName = moduleOf(path);
    const entered = modules.get(moduleName) ?? new Set();
    for (const target of targets) if (moduleOf(target) !== moduleName) entered.add(moduleOf(target));
    modules.set(moduleName, entered);
  }
  return cyclesIn(modules);
}
