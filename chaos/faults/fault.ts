/** The interfaces for faults and their targets. Faults can be combined freely. */
import type { Network } from '../network.js';
import { FulcrumError, retryableRefusal } from '../../src/core/errors.js';
import type { Credentials, Tls } from '../../src/ports/tls.js';
import type { StutterTiming } from '../../cluster/processes/run-file.js';
import { waitFor } from '../../cluster/processes/wait.js';

export interface Fault {
  /** A human-readable description, such as `partition n1 | n2 n3`. */
  readonly description: string;
  inject(): Promise<void>;
  /** Tests whether the fault is in effect. Resolves with undefined if it is, or else with the reason why not. */
  probe(): Promise<string | undefined>;
  /** Describes what the fault has done so far, if that is known only after it was injected. */
  effect?(): string | undefined;
  /** True if this fault must be healed after the others, because its healing needs working nodes and links. */
  readonly healsLast?: boolean | undefined;
  /** Undoes this fault only. Safe to call repeatedly, or before `inject`. */
  heal(): Promise<void>;
}

export interface TargetNode {
  readonly id: string;
  readonly zone?: string | undefined;
  /** The direct host:port of the node's gRPC server, bypassing the proxies. */
  readonly address: string;
  /** The host:port of the node's HTTP server, which serves /healthz and /readyz. */
  readonly http: string;
  /** The absolute path of the data folder. Set only for a local Fulcrum cluster with chaos enabled. */
  readonly dataFolder?: string | undefined;
}

export type ProcessState = 'running' | 'paused' | 'down';

/** Controls the node processes of a cluster. */
export interface Processes {
  state(id: string): ProcessState;
  /** Sends SIGKILL and waits for the process to exit. */
  kill(id: string): Promise<void>;
  /** Starts a stopped node with its existing data and waits until it is listening. */
  start(id: string): Promise<void>;
  /** Sends SIGSTOP and waits until the process is suspended. */
  pause(id: string): Promise<void>;
  /** Ends a pause or stutter, and waits until the process is running. */
  resume(id: string): Promise<void>;
  /** Starts pausing and resuming the process in turn. Its `state` stays `running`. Only Fulcrum nodes support this. */
  stutter?(id: string, timing: StutterTiming): Promise<void>;
  /** Returns the timing of the node's stutter, if it has one. */
  stutterOf?(id: string): StutterTiming | undefined;
}

/** The result of probing one network path to a node. */
export interface PathProbeResult {
  /** Time until the server's first frame, or undefined if none arrived. */
  readonly firstFrameMs: number | undefined;
  /** Time from request to response, or undefined if no response arrived. */
  readonly roundTripMs: number | undefined;
  /** True if the remote side closed the connection. */
  readonly ended: boolean;
}

export interface PathProbeOptions {
  /** Maximum duration of the probe. */
  readonly timeoutMs: number;
  /** Number of padding bytes to send before the request. The server ignores them. */
  readonly padding?: number;
  /** After the response, keep waiting for the remote side to close the connection. */
  readonly untilEnded?: boolean;
}

/**
 * Probes node `to` through the proxy that `from` uses, or directly if `from` is undefined. Resolves with undefined if
 * the path does not support this probe.
 */
export type PathProbe = (
  from: string | undefined,
  to: string,
  options: PathProbeOptions,
) => Promise<PathProbeResult | undefined>;

/** A cluster into which faults can be injected. */
export interface ChaosTarget {
  readonly targets: readonly TargetNode[];
  readonly network: Network;
  readonly processes: Processes;
  /** Credentials for connecting to the nodes; undefined for plaintext connections. */
  readonly credentials?: Credentials | undefined;
  /** The client certificate. `credentials.tls` takes precedence. */
  readonly tls?: Tls | undefined;
  /** A custom connectivity probe for stores that do not speak HTTP/2, such as Cassandra. Default: the HTTP/2 probe. */
  readonly look?: PathProbe | undefined;
}

/** Returns the credentials with which faults and probes connect to the target's nodes. */
export function credentialsOf({ credentials, tls }: Pick<ChaosTarget, 'credentials' | 'tls'>): Credentials {
  return { ...credentials, tls: credentials?.tls ?? tls };
}

const CONFIRM_TIMEOUT_MS = 15_000;

/**
 * Injects a fault and waits until its probe confirms it.
 *
 * @throws TIMEOUT if the fault is not confirmed within 15 s. The fault is then undone.
 * @throws OUTCOME_UNKNOWN if both injecting and undoing fail. The fault may still be active.
 */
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
  const message = `The fault "${fault.description}" did not take effect within ${CONFIRM_TIMEOUT_MS} ms: ${missing}. It was undone.`;
  throw retryableRefusal('TIMEOUT', message);
}

let labels = 0;

/** Returns a unique name for the Toxiproxy rules (toxics) of one fault, so that healing it removes only those rules. */
export function newLabel(kind: string): string {
  labels += 1;
  return `${kind}-${process.pid}-${labels}`;
}
