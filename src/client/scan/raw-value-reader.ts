import type { Level } from '../../core/level.js';
import type { StoredValueReader } from '../../core/requests/lock-queue.js';
import type { ValueReply } from '../../core/requests/request.js';
import { GetCall } from '../calls/get-call.js';
import type { PageDeps } from './page-plan.js';
import { startPageCall } from './request-page.js';
import type { ValueCodec } from '../../ports/value-codec.js';

interface RawReadOptions {
  readonly level: Level;
  readonly deadlineMs: number;
  readonly isExtendable?: boolean;
  readonly signal?: AbortSignal | undefined;
}

/** Returns a function that reads the stored bytes of a key on behalf of a listing. */
export function createRawValueReader(
  { engine, codec }: PageDeps,
  { level, deadlineMs, isExtendable, signal }: RawReadOptions,
): StoredValueReader {
  const read = { level, allowStale: false, known: undefined, after: undefined, target: null };
  const undecoded = withoutDecoding(codec);
  return (key) =>
    new Promise((resolve, reject) => {
      const call = new GetCall(key, deadlineMs, read, undecoded, {
        resolve: (_, reply) => resolve(reply as ValueReply),
        reject,
      });
      call.traffic = 'scan';
      startPageCall(engine, call, signal, isExtendable);
    });
}

/** Returns a codec for reads that do not use the value, and so must not fail if it cannot be decoded. */
export function withoutDecoding(codec: ValueCodec): ValueCodec {
  return { encode: (value) => codec.encode(value), decode: () => undefined };
}
