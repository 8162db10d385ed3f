import type { Micros, ProcessId } from '../core/register/ballot.js';
import type { Policy } from '../core/policy.js';
import type { Reply, Request } from '../core/requests/request.js';
import type { Membership, RebalanceStep } from '../core/placement/ring.js';
import type { LoadReport } from './kv.js';

/** The handshake in which a node describes itself and its cluster to a client. */
export interface Hello extends Pick<Membership, 'zones' | 'placement'> {
  readonly cluster: string;
  readonly process: ProcessId;
  readonly policy: Policy;
  /**
   * Increases with every policy change. If two nodes report different policies, the one with the higher epoch is
   * current.
   */
  readonly policyEpoch: number;
  /** The replication factor. */
  readonly replicas: number;
  readonly nodes: readonly NodeAddress[];
  /** The rebalance step in progress, if any. */
  readonly move: RebalanceStep | null;
  /** Nodes whose data was declared lost and that do not vote yet. Omitted if there are none. */
  readonly lost?: readonly string[] | undefined;
  /** If two nodes report different memberships, the higher epoch is current. */
  readonly membersEpoch: number;
  readonly clock: Micros;
  /** The node that a majority has set aside as slow. */
  readonly slowNode?: string | undefined;
  /** Set by a back end that is another database. It coordinates no scans, keeps no reservations and has no links. */
  readonly isExternal?: true | undefined;
}

export interface NodeAddress {
  readonly id: string;
  /** host:port of the gRPC server. */
  readonly address: string;
}

/** The echo request with which a client checks that a node responds, and asks for its time. */
export const PING = { id: 2 ** 31 - 3, key: '', value: new Uint8Array(0) } as const;

export interface PipeRequest {
  /** The request id, unique on this stream and echoed in the reply. */
  readonly id: number;
  readonly request: Request;
}

export interface PipeReply {
  readonly id: number;
  readonly reply: Reply;
}

/** A long-lived multiplexed stream from a client to one node. */
export interface Pipe {
  /** Sends a batch. Each request gets at most one reply, and none after the stream closes. */
  send(batch: readonly PipeRequest[]): void;
  /** Asks the node to echo the payloads. Benchmarks use this to measure the transport alone. */
  echo(batch: readonly { readonly id: number; readonly key: string; readonly value: Uint8Array }[]): void;
  /** The bytes waiting in the send queue. */
  readonly queuedBytes: number;
  /** The part of them in the stream for large or for other requests. Omitted by a pipe that never has a backlog. */
  queuedBytesOf?(isLarge: boolean): number;
  close(): void;
}

export interface PipeEvents {
  /** Called if the stream must first wait for a DNS look-up, which has its own time limit. */
  resolving?(): void;
  /** Called when that look-up has ended. */
  resolved?(): void;
  /** Called when the server or a proxy asks the client to move to a new stream. This one keeps working. */
  draining?(): void;
  /** Called repeatedly while a slow frame is moving, in either direction. */
  progressed?(): void;
  /** Called when requests have left the send queue. */
  uploaded?(): void;
  /** Called with each load report. `lastReceivedId` is the newest request that the node had when it sent the report. */
  reported?(report: LoadReport, lastReceivedId: number): void;
  opened(hello: Hello): void;
  /** Called when the node sends an updated handshake, such as after a policy or membership change. */
  changed(hello: Hello): void;
  /** Called with each batch of replies. `clock` is the node's time when it sent the batch. */
  replied(batch: readonly PipeReply[], clock: Micros, decodeMs?: number): void;
  /** The answer to a {@link PING} has the node's time and the lag of its timers, if its release reports them. */
  echoed(ids: readonly number[], clock?: Micros, lagMs?: number): void;
  /** Called once when the stream closes or fails to open. */
  closed(reason: Error): void;
}

export interface PipeTransport {
  open(address: string, client: ProcessId, events: PipeEvents): Pipe;
}
