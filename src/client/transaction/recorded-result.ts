/** Stores the result of a transaction with an `opId` in the same commit, and returns it to a repeat. */
import { resultPrefixOf } from '../../core/access/result-keys.js';
import { EXPIRY_MARGIN_MS, IDEMPOTENCY_LIFETIME_MS } from '../../core/defaults.js';
import { explain, FulcrumError, invalidArgument, messageOf, permanentRefusal, quoteCause } from '../../core/errors.js';
import type { CursorSigner } from '../../ports/cursor-signer.js';
import type { EncodedValue } from '../../ports/value-codec.js';
import type { Dispatch } from '../calls/dispatch.js';
import type { CallOptions } from '../calls/options.js';
import type { GetResult } from '../results.js';
import type { ReadWriteSet } from './read-write-set.js';

export interface ResultDeps {
  readonly dispatch: Dispatch;
  readonly seal: CursorSigner;
  /** The name under which the client authenticates. */
  readonly user: string;
}

/** The stored value. `request` is a hash. */
interface StoredResult {
  readonly request?: string | undefined;
  readonly value?: unknown;
}

export class RecordedResult {
  readonly #key: string;
  readonly #requestHash: string | undefined;

  constructor(
    private readonly deps: ResultDeps,
    private readonly opId: string,
    request: unknown,
  ) {
    this.#key = resultPrefixOf(deps.user) + opId;
    if (request === undefined) return;
    const { bytes, encoding } = this.#encode('request', request);
    this.#requestHash = deps.seal.toText(deps.seal.mac(`fulcrum-request ${encoding}`, bytes));
  }

  /** Adds the result to a commit. A transaction without writes records nothing, like its `opId`. */
  addTo(buffer: ReadWriteSet, value: unknown): void {
    if (!buffer.hasWrites || (value === undefined && this.#requestHash === undefined)) return;
    const { bytes, encoding } = this.#encode('result', { request: this.#requestHash, value } satisfies StoredResult);
    buffer.setFinalWrite(this.#key, { value: bytes, encoding, ttlMs: IDEMPOTENCY_LIFETIME_MS + EXPIRY_MARGIN_MS });
  }

  /** Returns the result of the call that committed. Rejects with OP_MISMATCH if that call had another request. */
  async replay({ signal }: CallOptions, deadlineMs: number): Promise<unknown> {
    const read = await new Promise<GetResult>((resolve, reject) =>
      this.deps.dispatch.get(this.#key, { level: 'QUORUM', allowStale: false, signal }, deadlineMs, {
        resolve,
        reject: (error) => reject(this.#unreadResultError(error)),
      }),
    );
    const { request, value }: StoredResult = read.value ?? {};
    if (request === this.#requestHash) return value;
    const cause = `the opId ${JSON.stringify(this.opId)} was used for a transaction with another request`;
    throw permanentRefusal(
      'OP_MISMATCH',
      explain(cause, 'Nothing was written by this call', 'use one opId per request'),
    );
  }

  #encode(what: string, value: unknown): EncodedValue {
    try {
      return this.deps.dispatch.codec.encode(value);
    } catch (cause) {
      const problem = `a transaction with an opId stores its ${what}, but this one cannot be stored: ${messageOf(cause)}`;
      throw invalidArgument(`${problem}. Nothing was written`, cause);
    }
  }

  /** The error is not definite, because the caller must not conclude that the transaction is still to be done. */
  #unreadResultError(cause: FulcrumError): FulcrumError {
    const message = `an earlier call has committed this opId, but its result was not read: ${quoteCause(cause)}. Repeat the call with the same opId`;
    return new FulcrumError({ ...cause.toJSON(), message, definite: false, operation: this.opId }, { cause });
  }
}
