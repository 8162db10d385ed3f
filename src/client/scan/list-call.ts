import type { FulcrumError } from '../../core/errors.js';
import type { KeyPage, KeyRange } from '../../core/scan/key-range.js';
import type { Level } from '../../core/level.js';
import type { Reply, Request } from '../../core/requests/request.js';
import { Call, type AttemptChannel, type Waiter } from '../call.js';

/** Requests one page of the keys that one node stores. */
export class ListCall extends Call {
  readonly mutates = false;
  readonly operation = 'list';
  readonly level = null;

  constructor(
    deadlineMs: number,
    target: AttemptChannel,
    private readonly range: KeyRange,
    private readonly limit: number,
    /** The membership epoch and consistency level of the scan that this page belongs to. */
    private readonly consistency: { readonly members: number; readonly level: Level },
    private readonly waiter: Waiter<KeyPage>,
  ) {
    super('', deadlineMs, 0, target, 'list');
    this.traffic = 'scan';
  }

  override get title(): string {
    return 'listing of keys';
  }

  request(timeoutMs: number): Request {
    const { from, to, reverse } = this.range;
    return { kind: 'list', from, to, reverse, limit: this.limit, ...this.consistency, timeoutMs };
  }

  answer(reply: Reply): boolean {
    if (reply.kind !== 'keys') return false;
    this.waiter.resolve(reply, reply);
    return true;
  }

  fail(error: FulcrumError): void {
    this.waiter.reject(error);
  }

  required(): number {
    return 1;
  }
}
