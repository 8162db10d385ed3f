/** Exit codes that tell the parent process why a node exited. The node's log has the details. */
export const NODE_EXIT = {
  stopped: 0,
  crashed: 1,
  badConfiguration: 2,
  portTaken: 10,
  /** The data folder is locked by another process, belongs to another node, is not writable or is corrupt. */
  folderUnusable: 11,
  /** The node was decommissioned. */
  removed: 12,
} as const;

/** A process's exit status. Exactly one field is non-null. */
export interface Exit {
  readonly code: number | null;
  readonly signal: string | null;
}

export function describeExit(exit: Exit): string {
  if (exit.signal !== null) return `was terminated by ${exit.signal}`;
  if (exit.code === NODE_EXIT.removed) return 'exited because it was removed from the cluster';
  return exit.code === NODE_EXIT.stopped ? 'stopped' : `ended with exit code ${exit.code}`;
}
