/** A model of an SDK session: tracks the versions that a client has seen and checks replies against them. */
import { isAtLeastAsNew, SeenVersions } from '../../../src/client/session/seen-versions.js';
import { supersededReceipt } from '../../../src/core/receipt.js';
import type { Reply, Request, ValueReply } from '../../../src/core/requests/request.js';

export class SimSession {
  readonly #seenStates = new SeenVersions(new Map());

  constructor(private readonly replicas: number) {}

  /** Adds the session's last seen version of the key to a request. */
  withSeenVersion(request: Request): Request {
    if (request.kind === 'list' || request.kind === 'scan') return request;
    const seenState = this.#seenStates.of(request.key);
    if (seenState === undefined) return request;
    return request.kind === 'get' ? { ...request, after: seenState } : { ...request, above: seenState.accepted };
  }

  shows(key: string, reply: ValueReply): boolean {
    return isAtLeastAsNew(this.#seenStates.of(key), reply);
  }

  /** Records a reply and returns it. A write ordered before a version already seen is marked as superseded. */
  recordReply<Answer extends Reply>(request: Request, reply: Answer): Answer {
    if (request.kind === 'get' && reply.kind === 'value') this.#seenStates.sawValue(request.key, reply);
    if (request.kind !== 'mutate' || reply.kind !== 'mutated') return reply;
    const isDelete = request.operation.mutation.kind === 'delete';
    const isEffective = this.#seenStates.wrote(request.key, isDelete, reply, this.replicas);
    return isEffective ? reply : { ...reply, receipt: supersededReceipt(reply.receipt) };
  }
}
