/** The scheduler interface. A scheduler holds a simulation's pending events and chooses their order. */

/** A scheduled callback. */
export interface SimEvent {
  /** The process that runs the event, or undefined for a global event. The event waits while its process is paused. */
  readonly at: Host | undefined;
  readonly run: () => void;
  /** The earliest time at which the event may run, in simulated milliseconds. */
  dueMs: number;
  /** Sequence number that breaks ties between equal due times. */
  readonly number: number;
  cancelled: boolean;
}

/** A simulated process. Its pending events are discarded when it dies. */
export interface Host {
  readonly dead: boolean;
  /** A stopped process completes no handshake. */
  readonly isStopped?: boolean;
  readonly paused: boolean;
  /** Holds an event until the process resumes. */
  keep(event: SimEvent): void;
}

export interface Scheduler {
  readonly nowMs: number;
  /** Schedules a timer, which never fires early. */
  atTime(delayMs: number, at: Host | undefined, run: () => void): SimEvent;
  /** Schedules asynchronous work, such as message delivery or a disk write. The scheduler may ignore the delay. */
  after(delayMs: number, at: Host | undefined, run: () => void): SimEvent;
  /** Requeues an event that was held while its process was paused. */
  again(event: SimEvent): void;
  /** From this call on, simulated time advances only when no event is ready to run. */
  calm(): void;
  /** Removes the next event and advances time to it. Returns undefined if no event is left. */
  next(): SimEvent | undefined;
}
