/** Provides a node's clock and store, wrapped for fault injection if the node runs in chaos mode. */
import { FaultyStore } from '../../adapters/disk/faulty-store.js';
import { measureSpace } from '../../adapters/disk/file-system-space.js';
import type { MeasureSpace } from '../../adapters/disk/free-space.js';
import { measureAsFull } from '../../adapters/disk/simulated-full-disk.js';
import { NodeClock } from '../../adapters/system/node-clock.js';
import { SkewedClock } from '../../adapters/system/skewed-clock.js';
import { systemClock } from '../../adapters/system/system-clock.js';
import type { NodeChaos } from '../../ports/chaos.js';
import type { Clock } from '../../ports/clock.js';
import type { LoggedStore } from '../../ports/store.js';

export interface NodePlatform {
  readonly clock: Clock;
  /** Wraps the store for disk fault injection in chaos mode. Call it only once. */
  store(real: LoggedStore): LoggedStore;
  /** The node's only source of its free disk space. */
  readonly measureSpace: MeasureSpace;
  /** The fault injection controls, or undefined outside chaos mode. */
  readonly chaos: NodeChaos | undefined;
}

export function createPlatform(node: string, forChaos: boolean): NodePlatform {
  const cachedClock = new NodeClock();
  if (!forChaos) return { clock: cachedClock, store: (real) => real, measureSpace, chaos: undefined };
  const clock = new SkewedClock(cachedClock);
  let disk: FaultyStore | undefined;
  return {
    clock,
    store: (real) => (disk = new FaultyStore(real, systemClock)),
    measureSpace: (folder, reserveBytes) =>
      disk?.fault.full === true ? measureAsFull(folder, reserveBytes) : measureSpace(folder),
    chaos: {
      state: () => ({
        node,
        clockErrorMs: clock.errorMs(),
        driftPpm: clock.driftPpm,
        stalled: disk?.fault.stalled ?? false,
        writeDelayMs: disk?.fault.writeDelayMs ?? 0,
        full: disk?.fault.full ?? false,
        heldWrites: disk?.heldWrites ?? 0,
      }),
      setClock: (fault) => clock.set(fault),
      setDisk: (fault) => disk?.set(fault),
    },
  };
}
