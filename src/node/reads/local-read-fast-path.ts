/**
 * Synchronous fast path for reads at ONE. It applies if the record is cached and durable and this node has caught
 * up with all replicas. All other reads, including those that will be rejected, take the normal request path.
 */
import { defaultLevel, type PolicyState } from '../../core/policy.js';
import type { ReceiptShape } from '../../core/receipt.js';
import { sizeOf, type GetRequest, type ValueReply } from '../../core/requests/request.js';
import type { Micros } from '../../core/register/ballot.js';
import type { Caller } from '../../ports/kv.js';
import type { Admission } from '../admission/load-shedding.js';
import { refusalOf } from '../requests/request-check.js';
import { countCaughtUp } from '../requests/key-replicas.js';
import type { ReadContext } from './context.js';
import { valueReply } from '../../core/requests/value-reply.js';

/** The node's clock and request statistics. */
interface FastPathNode {
  readonly now: () => Micros;
  readonly live: { readLocally(key: string, replicas: readonly string[], reply: ValueReply): void };
}

export class LocalReadFastPath {
  readonly #receipts = new Map<readonly string[], ReceiptShape>();
  /**
   * The duration of the first read in this event loop iteration. The other reads of its frame report the same time,
   * which saves a clock reading each.
   */
  #measuredMicros: number | undefined;
  readonly #forgetMeasurement = (): void => {
    this.#measuredMicros = undefined;
  };

  /** `policies.policyState` is the node's current policy. */
  constructor(
    private readonly node: FastPathNode,
    private readonly context: ReadContext,
    private readonly policies: { readonly policyState: PolicyState },
    private readonly admission: Admission,
  ) {}

  /** Returns the reply, or undefined if the read needs the normal request path. */
  answer(request: GetRequest, caller: Caller | undefined): ValueReply | undefined {
    const { node, context, admission } = this;
    const { policy } = this.policies.policyState;
    if ((request.level ?? defaultLevel(policy)) !== 'ONE') return undefined;
    const startedMs = this.#measuredMicros === undefined ? context.clock.monotonicMs() : 0;
    if (refusalOf(request, 'client') !== undefined) return undefined;
    if (!admission.hasCapacityFor(sizeOf(request), caller?.connection)) return undefined;
    const replicas = context.ring.replicasOf(request.key);
    if (!this.#isRecordCurrent(request.key, replicas)) return undefined;
    const record = context.replica.cachedDurable(request);
    if (record === undefined) return undefined;
    const { accepted, state } = record;
    const expired = state !== null && state.expiresAt > 0 && state.isExpired(node.now());
    const known = this.#receipts.get(replicas);
    const receipt = known?.policy === policy ? known : this.#receiptOf(replicas);
    const reply = valueReply(
      request,
      { accepted, state, expired },
      receipt,
      this.#measuredMicros ?? this.#measure(startedMs),
    );
    node.live.readLocally(request.key, replicas, reply);
    return reply;
  }

  #isRecordCurrent(key: string, replicas: readonly string[]): boolean {
    const { context } = this;
    if (!replicas.includes(context.self.node) || countCaughtUp(context, replicas) < replicas.length) return false;
    return !context.space.isBypassed(key) && context.backlog.at(key) === undefined;
  }

  #measure(startedMs: number): number {
    const { clock } = this.context;
    clock.refresh?.();
    this.#measuredMicros = Math.ceil((clock.monotonicMs() - startedMs) * 1_000);
    clock.defer(this.#forgetMeasurement);
    return this.#measuredMicros;
  }

  #receiptOf(replicas: readonly string[]): ReceiptShape {
    const { shapes, self } = this.context;
    const receipt = shapes.of(replicas, {
      operation: 'get',
      level: 'ONE',
      guarantee: 'eventual',
      required: 1,
      answered: 2 ** replicas.indexOf(self.node),
      unreachable: 0,
      durableCopies: 1,
      rounds: 0,
    });
    this.#receipts.set(replicas, receipt);
    return receipt;
  }
}
