/**
 * Parses protobuf requests on demand and with bounded work. By default, grpc-js parses a message before its handler can
 * authenticate the caller, and two bytes of input can become an object.
 */
import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import protobuf from 'protobufjs';
import { explain, messageOf } from '../../core/errors.js';
import { TRANSACTION_KEYS_MAX } from '../../core/register/transaction.js';
import { CodecError } from '../wire/codec-error.js';
import { refusal, type CallStatus } from './grpc-errors.js';
import { PROTO_OPTIONS, requestTypeOf, textFieldsIn, type TextFields } from './grpc-services.js';
import { messageProblem } from './message-check.js';

/**
 * Maximum fields per request, including nested and repeated ones. The largest valid request, Admin.Marks for all slots,
 * has a third as many.
 */
const FIELDS_MAX = 10_000;
const TOO_MANY_FIELDS = `the message has more than ${FIELDS_MAX} fields. A Commit or Snapshot has 1 to ${TRANSACTION_KEYS_MAX} keys`;

/**
 * A protobuf reader that limits the number of fields during parsing. Counting beforehand is not enough: the parser
 * ignores wire types, so it can find fields that a separate scan skips.
 */
class CountingReader extends protobuf.BufferReader {
  #reads = 0;

  /** Called once for a field's tag, and at most once for its length or value. */
  override uint32(): number {
    if ((this.#reads += 1) > 2 * FIELDS_MAX) throw new CodecError(TOO_MANY_FIELDS);
    return super.uint32();
  }
}

export class UnparsedRequest<Message = object> {
  constructor(
    private readonly bytes: Buffer,
    private readonly type: protobuf.Type,
    private readonly texts: TextFields,
  ) {}

  /** Throws a CodecError if the message is malformed or has too many fields. */
  parse(): Message {
    const { bytes, type, texts } = this;
    let message: protobuf.Message;
    try {
      message = type.decode(new CountingReader(bytes));
    } catch (cause) {
      if (cause instanceof CodecError) throw cause;
      throw new CodecError(messageProblem(bytes, texts) ?? `the message cannot be parsed: ${String(cause)}`, { cause });
    }
    const problem = messageProblem(bytes, texts);
    if (problem !== undefined) throw new CodecError(problem);
    return type.toObject(message, PROTO_OPTIONS) as Message;
  }
}

type Method = MethodDefinition<object, object>;

/** Makes each method that takes one message receive it as an {@link UnparsedRequest}. */
export function withDeferredParsing(service: ServiceDefinition): ServiceDefinition {
  const deferred = (method: Method): Method => {
    const type = requestTypeOf(method.path);
    const texts = textFieldsIn(type);
    return { ...method, requestDeserialize: (bytes) => new UnparsedRequest(bytes, type, texts) };
  };
  return Object.fromEntries(
    Object.entries<Method>(service).map(([name, method]) => [name, method.requestStream ? method : deferred(method)]),
  );
}

/**
 * Replaces the call's {@link UnparsedRequest} with its message, or returns the refusal. Authenticate the call first.
 */
export function parseRequest(call: { request: unknown }): CallStatus | undefined {
  try {
    call.request = (call.request as UnparsedRequest).parse();
    return undefined;
  } catch (error) {
    return refusal('INVALID_ARGUMENT', explain(messageOf(error), 'Nothing was done.'));
  }
}
