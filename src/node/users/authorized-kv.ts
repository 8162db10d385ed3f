/** Enforces user permissions. Only the node that receives a request checks it; peers trust forwarded requests. */
import { pageOfPart, prefixFor, readableParts, type Grants, type Right } from '../../core/permissions.js';
import { NO_KEYS } from '../../core/scan/key-range.js';
import {
  isIncrement,
  isRangeRequest,
  NO_PAGE,
  type GetRequest,
  type ListRequest,
  type Reply,
  type Request,
  type ScanRequest,
  type ValueReply,
} from '../../core/request.js';
import type { Access, Identity } from '../../ports/access.js';
import type { Caller, Kv } from '../../ports/kv.js';
import type { Transaction } from '../../core/register/transaction.js';

type KeyRight = Exclude<Right, 'admin'>;

/** The grants and key prefix that authorized the last request. */
interface Passed {
  readonly grants: Grants;
  readonly prefix: string;
}

const ANONYMOUS: Identity = { name: '', grants: undefined };

export class AuthorizedKv implements Kv {
  /**
   * Caches the key prefix that authorized the last read and the last write, because consecutive requests usually share
   * a prefix.
   */
  readonly #passed: Partial<Record<KeyRight, Passed>> = {};

  constructor(
    private readonly kv: Kv,
    private readonly access: Pick<Access, 'refusal'>,
  ) {}

  execute(request: Request, done: (reply: Reply) => void, caller?: Caller): void {
    const { who = ANONYMOUS } = caller ?? {};
    const { grants } = who;
    // A reservation delays other clients' updates, so only a writer may take one.
    const right = request.kind === 'mutate' || request.reservation !== undefined ? 'write' : 'read';
    if (isRangeRequest(request)) {
      if (grants === undefined) this.#refuse(who, right, '', done);
      else this.#list(request, grants, done, caller);
    } else if (request.kind === 'mutate' && request.operation.mutation.kind === 'transaction') {
      const missing = this.#missingRight(grants, request.operation.mutation, request.name !== null);
      if (missing === undefined) this.kv.execute(request, done, caller);
      else this.#refuse(who, ...missing, done);
    } else if (grants !== undefined && isIncrement(request) && !this.#may(grants, 'read', request.key)) {
      // An increment returns the value, so it needs both rights.
      this.#refuse(who, 'read', request.key, done);
    } else if (grants !== undefined && this.#may(grants, right, request.key)) this.kv.execute(request, done, caller);
    else this.#refuse(who, right, request.key, done);
  }

  tryLocalRead(request: GetRequest, caller?: Caller): ValueReply | undefined {
    const grants = caller?.who?.grants;
    const mayRead = grants !== undefined && this.#may(grants, 'read', request.key);
    return mayRead ? this.kv.tryLocalRead?.(request, caller) : undefined;
  }

  /** Returns the first right that the transaction needs and the user lacks. The request's own key is only its slot. */
  #missingRight(
    grants: Grants | undefined,
    { action, items }: Transaction,
    hasOpId: boolean,
  ): [KeyRight, string] | undefined {
    if (grants === undefined) return ['read', ''];
    for (const { key, write } of items) {
      const right = write === null ? 'read' : 'write';
      if (!this.#may(grants, right, key)) return [right, key];
    }
    // Both record an outcome, which can keep another user's write from being applied.
    const needsWriter = hasOpId || action === 'resolve';
    return needsWriter && grants.write.length + grants.admin.length === 0 ? ['write', items[0]?.key ?? ''] : undefined;
  }

  #may(grants: Grants, right: KeyRight, key: string): boolean {
    const passed = this.#passed[right];
    if (passed?.grants === grants && key.startsWith(passed.prefix)) return true;
    const prefix = prefixFor(grants, right, key);
    if (prefix === undefined) return false;
    this.#passed[right] = { grants, prefix };
    return true;
  }

  #refuse(who: Identity, right: KeyRight, key: string, done: (reply: Reply) => void): void {
    done({ kind: 'error', error: this.access.refusal(who, right, key)! });
  }

  /**
   * Restricts a request to list keys to the ranges that the user may read. Other keys are neither scanned nor revealed.
   */
  #list(request: ListRequest | ScanRequest, grants: Grants, done: (reply: Reply) => void, caller?: Caller): void {
    const [part, ...others] = readableParts(grants, request);
    if (part === undefined) return done(request.kind === 'scan' ? NO_PAGE : { kind: 'keys', ...NO_KEYS });
    const answered = (reply: Reply): void => {
      done(reply.kind === 'keys' || reply.kind === 'page' ? pageOfPart(reply, part, others.length === 0) : reply);
    };
    this.kv.execute({ ...request, ...part }, answered, caller);
  }
}
