/** Records each request that a client sends. One `update`, `lock` or `transaction` can make several. */
import { MsgpackValueCodec } from '../../src/adapters/wire/value-codec.js';
import type { Waiter } from '../../src/client/call.js';
import type { CallInterceptor } from '../../src/client/calls/dispatch.js';
import type { GetResult, MutateResult } from '../../src/client/results.js';
import { KEEP_EXPIRY } from '../../src/core/register/operation.js';
import { formatVersion } from '../../src/core/register/version.js';
import type { PendingOperation, HistoryWriter } from '../history-writer.js';
import { invokeFieldsOf } from './key-calls.js';
import { beginTransaction } from './transactions.js';

const codec = new MsgpackValueCodec();

export function historyTap(writer: HistoryWriter): CallInterceptor {
  return {
    read: (key, waiter) => withResultRecording(writer.begin(key, 'get'), waiter),
    write(key, { mutation, idempotencyKey }, waiter) {
      const condition = mutation.expect ?? undefined;
      const expect = typeof condition === 'object' ? formatVersion(condition) : condition;
      const options = { expect, opId: idempotencyKey ?? undefined };
      if (mutation.kind !== 'put')
        return withResultRecording(writer.begin(key, 'delete', invokeFieldsOf(options)), waiter);
      const { value, encoding, ttlMs } = mutation;
      const expiry = { ttlMs: ttlMs > 0 ? ttlMs : undefined, keepExpiry: ttlMs === KEEP_EXPIRY };
      const asked = invokeFieldsOf({ ...options, ...expiry }, codec.decode(value, encoding));
      return withResultRecording(writer.begin(key, expect === undefined ? 'put' : 'cas', asked), waiter);
    },
    transaction(request, waiter) {
      const recorder = beginTransaction(writer, request);
      return {
        resolve(reply) {
          recorder.resolve(reply);
          waiter.resolve(reply);
        },
        reject(error) {
          recorder.reject(error);
          waiter.reject(error);
        },
      };
    },
  };
}

function withResultRecording<R extends GetResult | MutateResult>(
  begun: PendingOperation,
  waiter: Waiter<R>,
): Waiter<R> {
  return {
    resolve(result, reply) {
      begun.succeeded(result);
      waiter.resolve(result, reply);
    },
    reject(error) {
      begun.failed(error);
      waiter.reject(error);
    },
  };
}
