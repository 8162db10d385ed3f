/** Removes lock queues from the replies of the unary Scan and List calls. */
import {
  isLockQueue,
  lockQueuesAmong,
  mayBeLockQueue,
  type StoredValueReader,
} from '../../../core/requests/lock-queue.js';
import type { Reply, Request } from '../../../core/requests/request.js';
import type { Caller, Kv } from '../../../ports/kv.js';

/**
 * Executes any request. If a listing has no values, the keys that could be queues are read with the caller's rights.
 */
export function executeHidingLockQueues(kv: Kv, request: Request, done: (reply: Reply) => void, caller: Caller): void {
  if (request.kind !== 'scan' && request.kind !== 'list') return kv.execute(request, done, caller);
  const level = request.kind === 'scan' ? request.level : 'ONE';
  const read: StoredValueReader = (key) =>
    new Promise((resolve, reject) => {
      const settle = (reply: Reply): void =>
        reply.kind === 'value' ? resolve(reply) : reject(new Error('the key could not be read'));
      kv.execute({ kind: 'get', key, level, allowStale: true, timeoutMs: request.timeoutMs }, settle, caller);
    });
  const filter = (reply: Reply): void => {
    if ((reply.kind !== 'page' && reply.kind !== 'keys') || !reply.keys.some(mayBeLockQueue)) return done(reply);
    const { keys } = reply;
    if (reply.kind === 'page' && reply.items.length > 0) {
      const isShown = (_: unknown, at: number): boolean => !isLockQueue(keys[at]!, reply.items[at]!);
      return done({ ...reply, keys: keys.filter(isShown), items: reply.items.filter(isShown) });
    }
    void lockQueuesAmong(keys, read).then((queues) => done({ ...reply, keys: keys.filter((key) => !queues.has(key)) }));
  };
  kv.execute(request, filter, caller);
}
