import { importGraph } from './imports.js';
import type { Sources } from './sources.js';

/** Returns the import cycles between files, each formatted as `a → b → a`. */
export const importCycles = (sources: Sources): string[] => cyclesIn(importGraph(sources, ['types', 'code']));

/** Returns the cycles of a directed graph, each formatted as `a → b → a`. */
export function cyclesIn(graph: ReadonlyMap<string, Iterable<string>>): string[] {
  const finished = new Set<string>();
  const chain: string[] = [];
  const cycles: string[] = [];
  const visit = (path: string): void => {
    const start = chain.indexOf(path);
    if (start >= 0) cycles.push([...chain.slice(start), path].join(' → '));
    if (start >= 0 || finished.has(path)) return;
    chain.push(path);
    for (const next of graph.get(path) ?? []) visit(next);
    chain.pop();
    finished.add(path);
  };
  for (const path of graph.keys()) visit(path);
  return cycles;
}

/** Returns the files that no entry point imports or spawns, directly or indirectly. */
export function deadFiles(sources: Sources, isEntry: (path: string) => boolean): string[] {
  const graph = importGraph(sources, ['types', 'code', 'process']);
  const reached = new Set<string>();
  const ahead = [...graph.keys()].filter(isEntry);
  for (let path = ahead.pop(); path !== undefined; path = ahead.pop()) {
    if (reached.has(path)) continue;
    reached.add(path);
    ahead.push(...graph.get(path)!);
  }
  return [...graph.keys()].filter((path) => !reached.has(path));
}
