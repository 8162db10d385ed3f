import type { Level } from '../../core/level.js';
import type { ReadStored } from '../../core/lock-queue.js';
import type { ValueReply } from '../../core/request.js';
import { GetCall } from '../calls/calls.js';
import type { PageDeps } from './page-plan.js';

interface ReadBounds {
  readonly level: Level;
  readonly deadlineMs: number;
  readonly isExtendable?: boolean;
  readonly signal?: AbortSignal | undefined;
}

/** Returns a function that reads the stored bytes of a key on behalf of a listing. */
export function storedReader(
  { engine, codec }: PageDeps,
  { level, deadlineMs, isExtendable, signal }: ReadBounds,
): ReadStored {
  const read = { level, allowStale: false, known: undefined, after: undefined, target: null };
  const undecoded = { encode: (value: unknown) => codec.encode(value), decode: () => undefined };
  return (key) =>
    new Promise((resolve, reject) => {
      const call = new GetCall(key, deadlineMs, read, undecoded, {
        resolve: (_, reply) => resolve(reply as ValueReply),
        reject,
      });
      call.traffic = 'scan';
      engine.start(call, signal, isExtendable);
    });
}
