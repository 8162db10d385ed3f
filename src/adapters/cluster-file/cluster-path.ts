import { statSync } from 'node:fs';
import { join } from 'node:path';
import { CLUSTER_FILE } from './cluster-file.js';

/** Returns the path of the cluster file, given either that file or the folder that contains it. */
export function clusterPath(path: string): string {
  return isFolder(path) ? join(path, CLUSTER_FILE) : path;
}

function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    // The path is missing or inaccessible, so guess from its extension. The later read of the cluster file reports the
    // error.
    return !path.endsWith('.json');
  }
}
