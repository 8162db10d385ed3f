/** Coalesces concurrent reads of the same key by a client's watches. */
import type { FulcrumError } from '../../core/errors.js';
import type { Ballot } from '../../core/register/ballot.js';
import type { ValueReply } from '../../core/requests/request.js';
import type { AsyncContext } from '../../ports/async-contexts.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import type { Dispatch } from '../calls/dispatch.js';
import { toGetResult, type GetResult } from '../results.js';
import type { StoredValueReader, StoredValue } from '../../core/requests/lock-queue.js';

interface SharedRead {
  /** The result, decoded separately for each caller. */
  readonly result: GetResult;
  readonly stored: StoredValue;
  /** The ballot of the state that was read. A shared read may have started before this caller's request. */
  readonly accepted: Ballot;
}

export type UndecodableHandler = (error: FulcrumError) => void;

/** Throws if the value cannot be decoded. With a handler that returns, the key counts as absent instead. */
export function decodeReply(key: string, reply: ValueReply, codec: ValueCodec, handle?: UndecodableHandler): GetResult {
  const result = toGetResult(key, reply, codec);
  if (!(result instanceof Error)) return result;
  if (handle === undefined) throw result;
  handle(result);
  return decodeReply(key, { ...reply, value: null }, codec);
}

export class SharedReads {
  readonly #inFlight = new Map<string, Promise<ValueReply>>();

  constructor(
    private readonly dispatch: Dispatch,
    private readonly codec: ValueCodec,
    private readonly context: AsyncContext,
  ) {}

  /**
   * Reads at QUORUM. Rejects with a FulcrumError.
   *
   * @param isFresh - do not join a read in flight, which may predate the caller's watch
   */
  async read(key: string, isFresh = false, onUndecodable?: UndecodableHandler): Promise<SharedRead> {
    let answer = isFresh ? this.#sendQuorumRead(key) : this.#inFlight.get(key);
    if (answer === undefined) {
      answer = this.#sendQuorumRead(key).finally(() => this.#inFlight.delete(key));
      this.#inFlight.set(key, answer);
    }
    const reply = await answer;
    return { result: decodeReply(key, reply, this.codec, onUndecodable), stored: reply, accepted: reply.accepted };
  }

  /** Reads a key's stored bytes at QUORUM, without joining a read in flight. */
  readonly readStored: StoredValueReader = (key) => this.#sendQuorumRead(key);

  #sendQuorumRead(key: string): Promise<ValueReply> {
    return new Promise((resolve, reject) => {
      this.context.run(() =>
        this.dispatch.get(key, { level: 'QUORUM', allowStale: false }, this.dispatch.deadline({}), {
          resolve: (_, reply) => resolve(reply as ValueReply),
          reject,
          traffic: 'watch',
          isExtendable: this.dispatch.hasDefaultTimeout({}),
        }),
      );
    });
  }
}
