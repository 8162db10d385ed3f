/** The faults of the slow node benchmark. Each is applied to both stores by the same code. */
import type { NewToxic } from '../../chaos/toxiproxy/cluster-proxies.js';
import type { FaultName } from '../load/fault-names.js';

const STUTTER_PERIOD_MS = 200;
const STUTTER_RUN_MS = 20;
const SYNC_DELAY_MS = 100;
const LINK_DELAY: NewToxic = { type: 'latency', attributes: { latency: 100 } };

/** The node that gets the fault. */
export interface FaultyNode {
  signal(name: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void;
  /** Needs a node whose data is on a slow disk. */
  delaySyncs(ms: number): Promise<unknown>;
  /** Applies the toxic to all that the node sends to its peers and to the client. Needs a cluster with proxies. */
  delayLinks(toxic: NewToxic): Promise<unknown>;
}

interface Fault {
  /** Whether the step measures the onset of the fault, instead of its lasting effect. */
  readonly isSudden: boolean;
  /** The fault lasts until `end` is aborted, or else until the cluster is stopped. */
  begin(node: FaultyNode, end: AbortSignal): unknown;
}

export const FAULTS: Readonly<Record<FaultName, Fault>> = {
  healthy: { isSudden: true, begin: () => undefined },
  killed: { isSudden: true, begin: (node) => node.signal('SIGKILL') },
  frozen: { isSudden: true, begin: freeze },
  stutter: { isSudden: false, begin: stutter },
  'slow-disk': { isSudden: false, begin: (node) => node.delaySyncs(SYNC_DELAY_MS) },
  'slow-links': { isSudden: false, begin: (node) => node.delayLinks(LINK_DELAY) },
};

function freeze(node: FaultyNode, end: AbortSignal): void {
  node.signal('SIGSTOP');
  end.addEventListener('abort', () => node.signal('SIGCONT'));
}

function stutter(node: FaultyNode, end: AbortSignal): void {
  let timer: NodeJS.Timeout;
  const stop = (): void => {
    node.signal('SIGSTOP');
    timer = setTimeout(run, STUTTER_PERIOD_MS - STUTTER_RUN_MS);
  };
  const run = (): void => {
    node.signal('SIGCONT');
    timer = setTimeout(stop, STUTTER_RUN_MS);
  };
  stop();
  end.addEventListener('abort', () => {
    clearTimeout(timer);
    node.signal('SIGCONT');
  });
}
