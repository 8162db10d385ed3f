/** Clock and disk fault injection, available only on nodes started with `chaos` enabled. */

export interface ClockFault {
  /** The offset added to the system clock. */
  readonly offsetMs: number;
  /** Clock drift in parts per million. A negative value slows the clock. */
  readonly driftPpm: number;
}

export interface DiskFault {
  /** If true, writes are held in memory and neither synced nor acknowledged. */
  readonly stalled: boolean;
  /** The latency added to every write. */
  readonly writeDelayMs: number;
  /** If true, the node measures no free space beyond its reserve. */
  readonly full?: boolean | undefined;
}

export interface ChaosState extends DiskFault {
  readonly node: string;
  /** The current clock error, including accumulated drift. */
  readonly clockErrorMs: number;
  readonly driftPpm: number;
  /** The number of writes currently held in memory. */
  readonly heldWrites: number;
}

export interface NodeChaos {
  state(): ChaosState;
  setClock(fault: ClockFault): void;
  setDisk(fault: DiskFault): void;
}
