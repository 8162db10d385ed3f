import { systemClock } from '../../../src/adapters/system/system-clock.js';
import type { openStoreOrAwaitPeers } from '../../../src/bin/node-process/damaged-store-guard.js';
import type { Topology } from '../../../src/core/cluster-file/topology.js';

type GuardOptions = Parameters<typeof openStoreOrAwaitPeers>[1];

const ignore = (): void => undefined;

/** Returns the options of node n1, in a cluster whose nodes all replicate every key and have these known addresses. */
export function guardOptions(folder: string, addresses: Readonly<Record<string, readonly string[]>>): GuardOptions {
  const nodes = Object.keys(addresses);
  return {
    folder,
    cluster: 'c',
    node: 'n1',
    present: () => ({ nodes: [] }) as unknown as Topology,
    directory: {
      layout: { nodes, replicas: nodes.length, addresses: {}, goal: null, move: null },
      candidates: (peer) => addresses[peer]!,
    },
    clock: systemClock,
    log: { debug: ignore, info: ignore, warn: ignore, error: ignore },
    onWait: ignore,
    signal: new AbortController().signal,
  };
}
