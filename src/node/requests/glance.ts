/**
 * Reads at ONE of what is durable here and in memory, where nobody is missing: most of them. Each is answered by a look, and
 * nothing is kept of it. Whatever takes more, or is to be refused, goes the way of all requests.
 */
import { defaultLevel, type PolicyStand } from '../../core/policy.js';
import type { ReceiptShape } from '../../core/receipt.js';
import { sizeOf, type GetRequest, type ValueReply } from '../../core/request.js';
import type { Caller } from '../../ports/kv.js';
import type { Admission } from './admission.js';
import { refusalOf, type NodeClock } from './request-check.js';
import { unreachableOf, type Tools } from './tools.js';
import { valueReply } from '../../core/value-reply.js';

/** The node that is asked, and who counts what it has answered. */
interface Asked extends NodeClock {
  readonly live: { glanced(key: string, homes: readonly string[], reply: ValueReply): void };
}

export class Glance {
  readonly #receipts = new Map<readonly string[], ReceiptShape>();

  /** `policies`: where the policy of this node stands now. */
  constructor(
    private readonly node: Asked,
    private readonly tools: Tools,
    private readonly policies: { readonly stand: PolicyStand },
    private readonly admission: Admission,
  ) {}

  /** undefined: it takes more than a look. */
  answer(request: GetRequest, caller: Caller | undefined): ValueReply | undefined {
    const { node, tools, admission } = this;
    const { policy } = this.policies.stand;
    if ((request.level ?? defaultLevel(policy)) !== 'ONE') return undefined;
    if (refusalOf(request, 'client', node) !== undefined) return undefined;
    if (!admission.hasRoomFor(sizeOf(request), caller?.connection)) return undefined;
    const homes = tools.ring.homeReplicas(request.key);
    if (!homes.includes(tools.self.node) || unreachableOf(tools, homes) !== 0) return undefined;
    const record = tools.replica.atHand(request);
    if (record === undefined) return undefined;
    const { accepted, state } = record;
    const expired = state !== null && state.expiresAt > 0 && state.isExpired(node.now());
    const known = this.#receipts.get(homes);
    const receipt = known?.policy === policy ? known : this.#receiptOf(homes);
    const reply = valueReply(request, { accepted, state, expired }, receipt, 0);
    node.live.glanced(request.key, homes, reply);
    return reply;
  }

  #receiptOf(homes: readonly string[]): ReceiptShape {
    const { shapes, self } = this.tools;
    const receipt = shapes.of(homes, {
      operation: 'get',
      level: 'ONE',
      guarantee: 'eventual',
      required: 1,
      answered: 2 ** homes.indexOf(self.node),
      unreachable: 0,
      durableCopies: 1,
      rounds: 0,
    });
    this.#receipts.set(homes, receipt);
    return receipt;
  }
}
