/**
 * Builds receipts, which report a request's consistency guarantee and cost. Cassandra does not reveal which replicas
 * responded or synced to disk, so those fields stay empty.
 */
import { requiredReplicas, type Level } from '../../core/level.js';
import type { Policy } from '../../core/policy.js';
import type { Guarantee, OperationKind, ReceiptShape } from '../../core/receipt.js';
import type { CqlSession } from './cql.js';

interface ReceiptInput {
  readonly operation: OperationKind;
  readonly level: Level;
  /** The guarantee among the replicas that the session's levels count. */
  readonly guarantee: Guarantee;
  readonly isTransaction?: boolean;
  readonly coordinator: string;
  /** Number of sequential statements. Each takes at least one round trip between replicas. */
  readonly rounds: number;
  readonly replayed?: boolean;
  readonly degraded?: boolean;
  readonly afterLatencyWrite?: boolean;
}

export class ReceiptBuilder {
  constructor(
    private readonly policy: Policy,
    private readonly cql: Pick<CqlSession, 'replicas' | 'local'>,
  ) {}

  of(input: ReceiptInput): ReceiptShape {
    const { operation, level, coordinator, rounds, degraded = false } = input;
    const { replicas, local } = this.cql;
    const required = requiredReplicas(level, level === 'ALL' ? replicas : (local?.replicas ?? replicas));
    return {
      operation,
      level,
      policy: this.policy,
      ...this.#guaranteeFields(input),
      acks: degraded ? 1 : required,
      required,
      replicas: [],
      missing: [],
      hinted: 0,
      degraded,
      durableCopies: 0,
      rounds,
      coordinator,
      replayed: input.replayed ?? false,
      superseded: false,
      afterLatencyWrite: input.afterLatencyWrite ?? false,
    };
  }

  /**
   * Quorums of different datacenters do not overlap, so a LOCAL_* level guarantees only `eventual` for the keyspace as
   * a whole. ALL reaches every datacenter, but a transaction at ALL still checks its condition in one.
   */
  #guaranteeFields({ guarantee, level, isTransaction }: ReceiptInput): Pick<ReceiptShape, 'guarantee' | 'local'> {
    const { local } = this.cql;
    if (local === undefined || guarantee === 'eventual') return { guarantee };
    if (level === 'ALL' && isTransaction !== true) return { guarantee };
    return { guarantee: 'eventual', local: { datacenter: local.datacenter, guarantee } };
  }
}
