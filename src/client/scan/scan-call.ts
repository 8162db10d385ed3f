import type { Micros } from '../../core/register/ballot.js';
import type { FulcrumError } from '../../core/errors.js';
import { pageWorkCost } from '../../core/limits/work-cost.js';
import type { PageReply, Reply, Request, ScanRequest } from '../../core/requests/request.js';
import { Call, type PageUsage, type Waiter } from '../call.js';
import { newestTimeOf } from '../calls/reply-timestamp.js';

/** The parameters of one page of a scan. */
export type ScanQuery = Omit<ScanRequest, 'kind' | 'timeoutMs'>;

/** Requests one page of the cluster's keys from a node that coordinates the scan. */
export class ScanCall extends Call {
  readonly mutates = false;
  readonly operation = 'list';
  readonly level = null;
  readonly #page: PageUsage;

  /** @param anchor - Selects the node, so that scans of one range reach the node that knows its deleted spans. */
  constructor(
    anchor: string,
    deadlineMs: number,
    private readonly query: ScanQuery,
    private readonly waiter: Waiter<PageReply>,
  ) {
    super(anchor, deadlineMs, 0, null, 'list');
    this.traffic = 'scan';
    this.#page = { hasValues: query.returns === 'values', limit: query.limit, reservedTokens: 0, keys: [] };
  }

  override get page(): PageUsage {
    return this.#page;
  }

  override get baseCost(): number {
    return pageWorkCost(this.#page.limit);
  }

  override get title(): string {
    return 'listing of keys';
  }

  request(timeoutMs: number): Request {
    return { kind: 'scan', ...this.query, limit: this.#page.limit, timeoutMs };
  }

  answer(reply: Reply): boolean {
    if (reply.kind !== 'page') return false;
    this.#page.keys = reply.keys;
    this.waiter.resolve(reply, reply);
    return true;
  }

  fail(error: FulcrumError): void {
    this.waiter.reject(error);
  }

  override newestTimeIn(reply: Reply): Micros {
    return newestTimeOf(reply);
  }

  required(): number {
    return 1;
  }
}
