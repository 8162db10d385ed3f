/** Enforces user permissions. Only the node that receives a request checks it; peers trust forwarded requests. */
import {
  continueAtNextSubrange,
  findGrantingPrefix,
  readableSubranges,
  type Grants,
} from '../../core/access/permissions.js';
import { NO_KEYS, publicRange } from '../../core/scan/key-range.js';
import {
  isRangeRequest,
  isTransaction,
  NO_PAGE,
  type GetRequest,
  type ListRequest,
  type MutateRequest,
  type Reply,
  type Request,
  type ScanRequest,
  type ValueReply,
} from '../../core/requests/request.js';
import type { Access, Identity } from '../../ports/access.js';
import type { Caller, Kv } from '../../ports/kv.js';
import {
  findInKeyUses,
  needsAnyWriteRight,
  REQUIRED_RIGHTS,
  type KeyRight,
} from '../../core/access/required-rights.js';
import { resultPrefixOf } from '../../core/access/result-keys.js';

/** The grants and key prefix that authorized the last request. */
interface AuthorizedPrefix {
  readonly grants: Grants;
  readonly prefix: string;
}

const ANONYMOUS: Identity = { name: '', grants: undefined };

export class AuthorizedKv implements Kv {
  /**
   * Caches the key prefix that authorized the last read and the last write, because consecutive requests usually share
   * a prefix.
   */
  readonly #lastAuthorizedPrefix: Partial<Record<KeyRight, AuthorizedPrefix>> = {};

  constructor(
    private readonly kv: Kv,
    private readonly access: Pick<Access, 'refusal'>,
  ) {}

  execute(request: Request, done: (reply: Reply) => void, caller?: Caller): void {
    const { who = ANONYMOUS } = caller ?? {};
    const { grants } = who;
    if (grants === undefined) return this.#refuse(who, 'read', '', done);
    if (isRangeRequest(request)) return this.#list(request, grants, done, caller);
    const missing = this.#missingRight(who.name, grants, request);
    if (missing !== undefined) return this.#refuse(who, ...missing, done);
    const isWriteOnly =
      request.kind === 'mutate' && !isTransaction(request) && !this.#hasRight(grants, 'read', request.key);
    this.kv.execute(request, isWriteOnly ? (reply) => done(withoutCounter(reply)) : done, caller);
  }

  tryLocalRead(request: GetRequest, caller?: Caller): ValueReply | undefined {
    const { name, grants } = caller?.who ?? ANONYMOUS;
    const isAllowed = grants !== undefined && this.#missingRight(name, grants, request) === undefined;
    return isAllowed ? this.kv.tryLocalRead?.(request, caller) : undefined;
  }

  /** Returns the first right that the request needs and the user lacks, and its key. */
  #missingRight(user: string, grants: Grants, request: GetRequest | MutateRequest): [KeyRight, string] | undefined {
    if (grants.admin[0] === '') return undefined;
    const isWriter = grants.write.length + grants.admin.length > 0;
    const missing = findInKeyUses(request, (use, key): [KeyRight, string] | undefined => {
      for (const right of REQUIRED_RIGHTS[use])
        if (!this.#hasRight(grants, right, key) && !(isWriter && key.startsWith(resultPrefixOf(user))))
          return [right, key];
      return undefined;
    });
    if (missing !== undefined || isWriter) return missing;
    return needsAnyWriteRight(request) ? ['write', findInKeyUses(request, (_, key) => key) ?? ''] : undefined;
  }

  #hasRight(grants: Grants, right: KeyRight, key: string): boolean {
    const passed = this.#lastAuthorizedPrefix[right];
    if (passed?.grants === grants && key.startsWith(passed.prefix)) return true;
    const prefix = findGrantingPrefix(grants, right, key);
    if (prefix === undefined) return false;
    this.#lastAuthorizedPrefix[right] = { grants, prefix };
    return true;
  }

  #refuse(who: Identity, right: KeyRight, key: string, done: (reply: Reply) => void): void {
    done({ kind: 'error', error: this.access.refusal(who, right, key)! });
  }

  /**
   * Restricts a request to list keys to the ranges that the user may read. Other keys are neither scanned nor revealed.
   */
  #list(request: ListRequest | ScanRequest, grants: Grants, done: (reply: Reply) => void, caller?: Caller): void {
    if (this.#hasRight(grants, 'read', '') && publicRange(request) !== undefined)
      return this.kv.execute(request, done, caller);
    const [part, ...others] = readableSubranges(grants, request);
    if (part === undefined) return done(request.kind === 'scan' ? NO_PAGE : { kind: 'keys', ...NO_KEYS });
    const answered = (reply: Reply): void => {
      done(
        reply.kind === 'keys' || reply.kind === 'page'
          ? continueAtNextSubrange(reply, part, others.length === 0)
          : reply,
      );
    };
    this.kv.execute({ ...request, ...part }, answered, caller);
  }
}

/**
 * Removes an increment's result from a reply to a user without read permission. That user could otherwise get the
 * result by reusing the increment's operation ID or idempotency key in a write or look-up.
 */
function withoutCounter(reply: Reply): Reply {
  return 'counter' in reply ? { ...reply, counter: undefined } : reply;
}
