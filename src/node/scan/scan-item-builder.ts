/** Builds the results, with their receipts, for the keys of a range read on which the replicas agree. */
import { countBits, requiredReplicas, type Level } from '../../core/level.js';
import { isConsensus, type Policy } from '../../core/policy.js';
import type { ReceiptShape } from '../../core/receipt.js';
import type { ValueReply } from '../../core/requests/request.js';
import type { MergedRow } from '../../core/scan/range-merge.js';
import { unreachableMaskOf } from '../requests/key-replicas.js';
import { serverMicros } from '../requests/server-time.js';
import type { ScanContext } from './context.js';
import { guaranteeOf } from '../reads/read-receipt.js';

/** The last receipt that was built for a replica set. Nearly all keys of a set share it. */
interface CachedReceipt {
  readonly holding: number;
  readonly lww: boolean;
  readonly receipt: ReceiptShape;
}

export class ScanItemBuilder {
  readonly #context: ScanContext;
  readonly #level: Level;
  readonly #isConsistent: boolean;
  readonly #serverMicros: number;
  readonly #receiptByReplicaSet = new Map<readonly string[], CachedReceipt>();

  constructor(
    { context, policy }: { readonly context: ScanContext; readonly policy: () => Policy },
    { level, startedMs }: { readonly level: Level; readonly startedMs: number },
  ) {
    this.#context = context;
    this.#level = level;
    this.#isConsistent = isConsensus(policy(), level);
    this.#serverMicros = serverMicros(context.clock, startedMs);
  }

  /** The row must be live and have its content. */
  of(merged: MergedRow): ValueReply {
    const { value, encoding, version, expiresAt, lww } = merged.content!;
    return {
      kind: 'value',
      value,
      encoding,
      version,
      accepted: merged.row.accepted,
      unchanged: undefined,
      behind: undefined,
      expiresAt: expiresAt === 0 ? undefined : expiresAt,
      state: undefined,
      receipt: this.#receiptOf(merged, lww),
      serverMicros: this.#serverMicros,
    };
  }

  #receiptOf({ replicas, holding, answered }: MergedRow, lww: boolean): ReceiptShape {
    const built = this.#receiptByReplicaSet.get(replicas);
    if (built?.holding === holding && built.lww === lww) return built.receipt;
    const [level, consistent] = [this.#level, this.#isConsistent];
    const required = requiredReplicas(level, replicas.length);
    const receipt = this.#context.shapes.of(replicas, {
      operation: 'get',
      level,
      required,
      unreachable: unreachableMaskOf(this.#context, replicas),
      guarantee:
        level === 'ONE'
          ? 'eventual'
          : guaranteeOf(replicas.length, { required, consistent, degraded: false }, { state: { lww }, holding }),
      answered: consistent ? holding : answered,
      durableCopies: countBits(holding),
      rounds: answered === 2 ** replicas.indexOf(this.#context.self.node) ? 0 : 1,
      afterLatencyWrite: consistent && lww,
    });
    this.#receiptByReplicaSet.set(replicas, { holding, lww, receipt });
    return receipt;
  }
}
