/** A model of an SDK session: tracks the versions that a client has seen and checks replies against them. */
import { isAtLeastAsNew, SeenVersions } from '../../../src/client/session/seen-versions.js';
import { supersededReceipt } from '../../../src/core/receipt.js';
import type { Reply, Request, ValueReply } from '../../../src/core/request.js';

export class SimSession {
  readonly #standings = new SeenVersions(new Map());

  constructor(private readonly replicas: number) {}

  /** Adds the session's last seen version of the key to a request. */
  withSeenVersion(request: Request): Request {
    if (request.kind === 'list' || request.kind === 'scan') return request;
    const standing = this.#standings.of(request.key);
    if (standing === undefined) return request;
    return request.kind === 'get' ? { ...request, after: standing } : { ...request, above: standing.accepted };
  }

  shows(key: string, reply: ValueReply): boolean {
    return isAtLeastAsNew(this.#standings.of(key), reply);
  }

  /** Records a reply and returns it. A write ordered before a version already seen is marked as superseded. */
  recordReply<Answer extends Reply>(request: Request, reply: Answer): Answer {
    if (request.kind === 'get' && reply.kind === 'value') this.#standings.sawValue(request.key, reply);
    if (request.kind !== 'mutate' || reply.kind !== 'mutated') return reply;
    const isDelete = request.operation.mutation.kind === 'delete';
    const stands = this.#standings.wrote(request.key, isDelete, reply, this.replicas);
    return stands ? reply : { ...reply, receipt: supersededReceipt(reply.receipt) };
  }
}
