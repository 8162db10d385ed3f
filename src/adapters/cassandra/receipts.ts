/**
 * Builds receipts, which report a request's consistency guarantee and cost. Cassandra does not reveal which replicas
 * responded or synced to disk, so those fields stay empty.
 */
import { requiredReplicas, type Level } from '../../core/level.js';
import type { Policy } from '../../core/policy.js';
import type { Guarantee, OperationKind, ReceiptShape } from '../../core/receipt.js';

interface ReceiptInput {
  readonly operation: OperationKind;
  readonly level: Level;
  readonly guarantee: Guarantee;
  readonly coordinator: string;
  /** Number of sequential statements. Each takes at least one round trip between replicas. */
  readonly rounds: number;
  readonly replayed?: boolean;
  readonly degraded?: boolean;
  readonly afterLatencyWrite?: boolean;
}

export class Receipts {
  constructor(
    private readonly policy: Policy,
    private readonly replicas: number,
  ) {}

  of({ level, degraded = false, replayed = false, afterLatencyWrite = false, ...given }: ReceiptInput): ReceiptShape {
    const required = requiredReplicas(level, this.replicas);
    return {
      ...given,
      level,
      policy: this.policy,
      acks: degraded ? 1 : required,
      required,
      replicas: [],
      missing: [],
      hinted: 0,
      degraded,
      durableCopies: 0,
      replayed,
      superseded: false,
      afterLatencyWrite,
    };
  }
}
