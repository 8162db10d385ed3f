/** Spawns a node as a child process. */
import { spawn } from 'node:child_process';
import { closeSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { folderOf, type ClusterFile } from '../../src/adapters/cluster-file/cluster-file.js';
import { requireNodePlatform } from '../../src/adapters/system/platform.js';
import type { Exit } from './node-exit.js';
import { openLog } from './node-log.js';
import type { NodeTopology } from '../../src/core/cluster-file/topology.js';

/** The program of this installation that runs a node. */
export const NODE_PROGRAM = fileURLToPath(new URL('../../src/bin/node-process.js', import.meta.url));

/** Signals used to stop a node. SIGCONT wakes a paused node so that it can handle SIGTERM. */
export type EndSignal = 'SIGTERM' | 'SIGKILL' | 'SIGCONT';

/** A handle for signalling a child process and observing its exit. */
export interface ChildHandle {
  readonly pid: number;
  /** The exit status, or undefined while the process runs. */
  readonly exit: Exit | undefined;
  kill(signal: EndSignal): void;
  onExit(run: (exit: Exit) => void): void;
}

export interface NodeChild extends ChildHandle {
  readonly node: NodeTopology;
  /** Absolute path of the data folder. */
  readonly folder: string;
}

export interface SpawnOptions {
  /** If true, the node exits when this process exits for any reason. Otherwise the node keeps running. */
  readonly withParent: boolean;
  /** The node's FULCRUM_WIRE_VERSION, or '' for none. Default: that of this process. */
  readonly wireVersion?: string | undefined;
}

/**
 * Spawns a node that logs to node.log in its data folder. The node runs in its own process group, so Ctrl-C reaches
 * only the parent, which then shuts the nodes down gracefully.
 */
export function spawnNode(cluster: ClusterFile, node: NodeTopology, options: SpawnOptions): NodeChild {
  requireNodePlatform();
  const folder = folderOf(cluster, node);
  const log = openLog(folder);
  try {
    const args = [NODE_PROGRAM, '--config', cluster.file, '--id', node.id];
    if (options.withParent) args.push('--with-parent');
    const { wireVersion = process.env['FULCRUM_WIRE_VERSION'] } = options;
    const child = spawn(process.execPath, args, {
      detached: true,
      env: { ...process.env, FULCRUM_WIRE_VERSION: wireVersion },
      stdio: [options.withParent ? 'pipe' : 'ignore', 'ignore', log],
    });
    return Object.assign(childHandle(child), { node, folder });
  } finally {
    closeSync(log);
  }
}

/** The subset of ChildProcess used here, declared so that users of the package do not need `@types/node`. */
interface StartedChild {
  readonly pid?: number | undefined;
  readonly stdin: { on(event: 'error', run: () => void): unknown } | null;
  on(event: 'exit', run: (code: number | null, signal: string | null) => void): unknown;
  on(event: 'error', run: () => void): unknown;
  kill(signal: EndSignal): boolean;
  unref(): void;
}

/** Wraps and unrefs a child process. A caller that waits for the child must keep the event loop alive. */
export function childHandle(child: StartedChild): ChildHandle {
  child.unref();
  (child.stdin as { unref?: () => void } | null)?.unref?.();
  const listeners: ((exit: Exit) => void)[] = [];
  let exit: Exit | undefined;
  const end = (how: Exit): void => {
    if (exit !== undefined) return;
    exit = how;
    for (const listener of listeners) listener(how);
  };
  child.on('exit', (code, signal) => end({ code, signal }));
  child.on('error', () => {
    if (child.pid === undefined) end({ code: 1, signal: null });
  });
  // The child's stdin pipe exists only to show that the parent is alive. Ignore pipe errors, because the exit event
  // already reports a dead child.
  child.stdin?.on('error', () => undefined);
  return {
    pid: child.pid ?? 0,
    get exit() {
      return exit;
    },
    kill: (signal) => void child.kill(signal),
    onExit: (run) => (exit === undefined ? void listeners.push(run) : run(exit)),
  };
}
