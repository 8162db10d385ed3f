/** What can go wrong on purpose. Each file of this folder makes one kind; they may be put together as one likes. */
import type { Network } from '../network.js';
import { FulcrumError, refusedForNow } from '../../src/core/errors.js';
import type { Credentials, Tls } from '../../src/ports/tls.js';
import { waitFor } from '../../cluster/processes/wait.js';

export interface Fault {
  /** What the fault is, as a person reads it: `partition n1 | n2 n3`. */
  readonly description: string;
  inject(): Promise<void>;
  /**
   * Looks from outside whether the effect is there, in the stated direction. undefined: it is; otherwise what is
   * missing.
   */
  probe(): Promise<string | undefined>;
  /** Takes the effect back, and no other fault's. May be called again, and where nothing was injected. */
  heal(): Promise<void>;
}

export interface TargetNode {
  readonly id: string;
  /** host:port of its own gRPC server, with no proxy on the way. */
  readonly address: string;
  /** host:port of /healthz and /readyz. */
  readonly http: string;
}

export type ProcessState = 'running' | 'paused' | 'down';

/** The processes of a cluster, however they are held. */
export interface Processes {
  state(id: string): ProcessState;
  /** SIGKILL; resolves once the process is gone. */
  kill(id: string): Promise<void>;
  /** Starts a node that is down with its data; resolves once it listens. */
  start(id: string): Promise<void>;
  /** SIGSTOP; resolves once it stands still. */
  pause(id: string): Promise<void>;
  /** SIGCONT; resolves once it runs. */
  resume(id: string): Promise<void>;
}

/** What was seen on one way to a node. */
export interface PathSight {
  /** Time until the server's first words; undefined: they never came. */
  readonly firstFrameMs: number | undefined;
  /** Time from the question to its answer; undefined: there was none. */
  readonly roundTripMs: number | undefined;
  /** Whether the connection was ended by somebody else. */
  readonly ended: boolean;
}

export interface LookOptions {
  /** How long to look. */
  readonly timeoutMs: number;
  /** Bytes to send ahead of the question, which the server ignores. */
  readonly padding?: number;
  /** Go on looking for an end after the answer. */
  readonly untilEnded?: boolean;
}

/**
 * Asks a node something on the way by which somebody dials it; `from` undefined: past every proxy. Resolves with undefined
 * where it cannot be asked in this way.
 */
export type Look = (from: string | undefined, to: string, options: LookOptions) => Promise<PathSight | undefined>;

/** What faults act on. */
export interface ChaosTarget {
  readonly targets: readonly TargetNode[];
  readonly network: Network;
  readonly processes: Processes;
  /** What is shown to the nodes; undefined: connections are plain. */
  readonly credentials?: Credentials | undefined;
  /** The client certificate. `credentials.tls` takes precedence. */
  readonly tls?: Tls | undefined;
  /** How to ask nodes that are not of Fulcrum; they say nothing before they are asked. */
  readonly look?: Look | undefined;
}

/** Returns the credentials with which faults and probes connect to the target's nodes. */
export function credentialsOf({ credentials, tls }: Pick<ChaosTarget, 'credentials' | 'tls'>): Credentials {
  return { ...credentials, tls: credentials?.tls ?? tls };
}

const CONFIRM_TIMEOUT_MS = 15_000;

/** Injects the fault and waits until its probe confirms it. Where it does not, heals it and throws TIMEOUT. */
export async function confirmed(fault: Fault): Promise<void> {
  let missing: string | undefined;
  try {
    await fault.inject();
    const isThere = await waitFor(async () => {
      missing = await fault.probe();
      return missing === undefined ? true : undefined;
    }, CONFIRM_TIMEOUT_MS);
    if (isThere === true) return;
  } catch (error) {
    await fault.heal().catch((healError: unknown) => {
      const message = `The fault "${fault.description}" failed (${String(error)}) and could not be healed (${String(healError)}). It may still be active: heal or restart the cluster.`;
      throw new FulcrumError({ code: 'OUTCOME_UNKNOWN', message, definite: false, retryable: false }, { cause: error });
    });
    throw error;
  }
  await fault.heal();
  const message = `The fault "${fault.description}" did not take effect within ${CONFIRM_TIMEOUT_MS} ms: ${missing}. It was taken back.`;
  throw refusedForNow('TIMEOUT', message);
}

let labels = 0;

/** A name for the toxics of one fault, so that taking it back leaves those of others. */
export function newLabel(kind: string): string {
  labels += 1;
  return `${kind}-${process.pid}-${labels}`;
}
