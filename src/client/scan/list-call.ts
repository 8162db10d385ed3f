import type { FulcrumError } from '../../core/errors.js';
import type { KeyPage, KeyRange } from '../../core/scan/key-range.js';
import type { Level } from '../../core/level.js';
import type { Reply, Request } from '../../core/requests/request.js';
import { Call, type Waiter } from '../call.js';
import type { Engine } from '../calls/engine.js';

interface ListQuery extends KeyRange {
  readonly level: Level;
  readonly limit: number;
}

/** Returns one page of the keys in the index of an external back end, which may have no value. */
export function listIndexedKeys(
  engine: Engine,
  query: ListQuery,
  { deadlineMs, signal }: { readonly deadlineMs: number; readonly signal: AbortSignal | undefined },
): Promise<KeyPage> {
  return new Promise((resolve, reject) => engine.start(new ListCall(deadlineMs, query, { resolve, reject }), signal));
}

class ListCall extends Call {
  readonly mutates = false;
  readonly operation = 'list';
  readonly level = null;

  constructor(
    deadlineMs: number,
    private readonly query: ListQuery,
    private readonly waiter: Waiter<KeyPage>,
  ) {
    super('', deadlineMs, 0, null, 'list');
    this.traffic = 'scan';
  }

  override get title(): string {
    return 'listing of keys';
  }

  request(timeoutMs: number): Request {
    const { from, to, reverse, level, limit } = this.query;
    return { kind: 'list', from, to, reverse, level, limit, timeoutMs };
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
