/** The system under test: a Fulcrum or Cassandra cluster with fault injection. */
import type { Admin, Client, ConnectOptions } from '../src/index.js';
import type { ChaosTarget } from './faults/fault.js';
import type { ToxiproxyKind } from './toxiproxy/toxiproxy-choice.js';

export interface SystemUnderTest extends ChaosTarget {
  readonly toxiproxy: { readonly kind: ToxiproxyKind };
  /** The nodes, each with the host:port that clients connect to. */
  readonly nodes: readonly { readonly id: string; readonly address: string; readonly zone?: string | undefined }[];
  /** Connects a client, by default to all nodes. */
  connect(options: Pick<ConnectOptions, 'nodes' | 'discover' | 'name' | 'zone'>): Promise<Client>;
  /** Returns the admin client. Only a Fulcrum cluster has one. */
  admin?(): Promise<Admin>;
  /** Applies a partition such as `n1 | n2 n3`, replacing the previous one. */
  partition(expression: string): Promise<void>;
  /** Sets the added latency of one direction of a link; 0 removes it. `*` means every node. */
  latency(from: string, to: string, ms: number): Promise<void>;
  /** Restarts a node with its data, stopping it first if it is running. */
  restart(id: string): Promise<void>;
  /** Removes all faults and resolves once all nodes can reach each other. */
  heal(): Promise<void>;
  /** Closes the clients and stops everything. */
  stop(): Promise<void>;
}
