/** Compares the file descriptors that a store needs with the process's limit. */
import { readdirSync, readFileSync } from 'node:fs';

/** For the logs, the output of compactions, the links to peers and some clients. */
const OTHER_DESCRIPTORS = 100;
/** LevelDB maps this many tables into memory. It keeps further ones open, with at most a fifth of the limit. */
const MAPPED_TABLES_MAX = 1_000;

let lastLimit: number | undefined;

/** Returns the soft limit, which Node.js raises to the hard one. Without a free descriptor, returns the last result. */
export function openFilesLimit(): number | undefined {
  if (process.platform !== 'linux') return (lastLimit ??= reportedLimit());
  try {
    lastLimit = Number(/^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1]) || undefined;
  } catch {
    // The limit rarely changes.
  }
  return lastLimit;
}

function reportedLimit(): number | undefined {
  // Otherwise the report looks up the name of each socket's peer.
  Object.assign(process.report, { excludeNetwork: true });
  const { userLimits } = process.report.getReport() as { userLimits?: { open_files?: { soft: number | string } } };
  return Number(userLimits?.open_files?.soft) || undefined;
}

/** Returns how many descriptors a node needs if its store has files with these names. */
export function descriptorsNeeded(names: readonly string[]): number {
  const count = (ending: string): number => names.filter((name) => name.endsWith(ending)).length;
  const own = count('.ldb') + count('.val') + OTHER_DESCRIPTORS;
  return own + Math.min(Math.max(0, count('.ldb') - MAPPED_TABLES_MAX), Math.ceil(own / 4));
}

/** Returns undefined if the folder cannot be listed, as when no descriptor is free. */
export function descriptorsNeededBy(storeFolder: string): number | undefined {
  try {
    return descriptorsNeeded(readdirSync(storeFolder));
  } catch {
    return undefined;
  }
}

/** Names the limit, the need and the remedy, without a final full stop. */
export function openFilesAdvice(needed: number | undefined, limit = openFilesLimit()): string {
  const need = needed === undefined ? 'one for each file of its store' : `about ${needed}`;
  return (
    `The limit on open files is ${limit ?? 'unknown'}, and the node needs ${need}, plus one per client connection. ` +
    'Raise the limit (ulimit -n, or LimitNOFILE with systemd)'
  );
}
