/** Sessions: read-your-writes and monotonic reads at any level and through any node. */
import type { CursorSigner } from '../../ports/cursor-signer.js';
import {
  COMPARE_AND_SET_OPTION_NAMES,
  DELETE_OPTION_NAMES,
  GET_OPTION_NAMES,
  INCREMENT_OPTION_NAMES,
  PUT_OPTION_NAMES,
  type SessionOptions,
  type CompareAndSetOptions,
  type CreateOptions,
  type DeleteOptions,
  type GetOptions,
  type IncrementOptions,
  type PutOptions,
} from '../calls/options.js';
import { refuse, checkKey } from '../calls/settings.js';
import { SessionTokens } from './session-tokens.js';
import { SeenVersions } from './seen-versions.js';
import { WriteOrder } from './write-order.js';
import { deepCopy } from '../calls/copy-arguments.js';
import { invalidArgument, permanentRefusal, type FulcrumError } from '../../core/errors.js';
import { checkOptions } from '../../core/options/option-names.js';
import { supersededReceipt } from '../../core/receipt.js';
import type { MutateReply, Reply, ValueReply } from '../../core/requests/request.js';
import type { Waiter } from '../call.js';
import type { GetResult, IncrementResult, MutateResult } from '../results.js';
import { SessionRead, type SessionReadDeps } from './session-read.js';
import { UNCONDITIONAL, parseExpectOption, optionalExpectation, type WriteConditions } from '../calls/writes.js';
import type { Incrementer } from '../increment/incrementer.js';
import type { KeyReader } from '../calls/key-reader.js';

interface SessionDeps extends SessionReadDeps {
  readonly seal: CursorSigner;
  readonly incrementer: Incrementer;
  readonly cursorSecret: string | undefined;
}

/** The default number of keys that a session tracks. */
const DEFAULT_TRACKED_KEYS = 1_000;
const SESSION_KEYS_MAX = 10_000;

/**
 * Provides read-your-writes and monotonic reads per key, at every level. Created by `client.session()`.
 *
 * A read never returns an older state than the session has seen. It waits for a replica to catch up, and fails with
 * UNAVAILABLE at its timeout. If a write at ONE is lost, as with its node's disk, reads of that key can fail until it
 * is written again or passed to `forget`.
 *
 * Writes are ordered after the states that the session has seen, which can cost an extra round trip. The guarantees do
 * not cover concurrent calls, failed writes, writes with an unknown outcome, or writes with `receipt.superseded`. See
 * docs/sdk/reads.md.
 */
export class Session {
  readonly #deps: SessionDeps;
  readonly #tokens: SessionTokens;
  readonly #seenVersions: SeenVersions;
  readonly #order: WriteOrder;
  readonly #keysMax: number;

  /** Internal: use `client.session()`. Throws INVALID_ARGUMENT. */
  constructor(options: SessionOptions, deps: SessionDeps) {
    const { engine, seal, cursorSecret } = deps;
    this.#deps = deps;
    this.#keysMax = checkKeysMax(options);
    this.#tokens = new SessionTokens(seal, engine.nodes.view.name, cursorSecret);
    this.#seenVersions = new SeenVersions(options.token === undefined ? new Map() : this.#tokens.read(options.token));
    this.#order = new WriteOrder(deps, this.#seenVersions);
  }

  /**
   * The session's current state, for `client.session(token)` in any process. The string is safe for headers and
   * cookies, takes about 31 characters per key, and contains no keys or values. It is signed with `cursorSecret`;
   * without that option, anyone who knows the cluster's name can forge it.
   */
  get token(): string {
    return this.#tokens.make(this.#seenVersions.all);
  }

  /** The number of keys that this session tracks. */
  get keys(): number {
    return this.#seenVersions.size;
  }

  /** Like `client.get`, but never returns an older state than this session has seen. */
  get: KeyReader['get'] = (key, options) => this.#deps.dispatch.gate.run('get', () => this.#get(key, options));

  #get<T>(key: string, options: GetOptions = {}): Promise<GetResult<T>> {
    return new Promise((resolve, reject) => {
      checkOptions('get', options, GET_OPTION_NAMES);
      this.#checkCapacity(key);
      const waiter: Waiter<GetResult> = {
        resolve: (result, reply) => {
          this.#seenVersions.sawValue(key, reply as ValueReply);
          resolve(result as GetResult<T>);
        },
        reject,
      };
      const deadlineMs = this.#deps.dispatch.deadline(options);
      new SessionRead(this.#deps, key, options, deadlineMs, this.#seenVersions.of(key), waiter).start();
    });
  }

  /** Like `client.put`. Later reads in this session return this value or a newer one. */
  async put(key: string, value: unknown, options: PutOptions = {}): Promise<MutateResult> {
    checkOptions('put', options, PUT_OPTION_NAMES);
    return this.#put(key, value, UNCONDITIONAL, options);
  }

  /** Like `client.compareAndSet`, with the session's guarantees. */
  async compareAndSet(key: string, value: unknown, options: CompareAndSetOptions): Promise<MutateResult> {
    const expect = parseExpectOption((options as CompareAndSetOptions | undefined)?.expect);
    checkOptions('compareAndSet', options, COMPARE_AND_SET_OPTION_NAMES);
    return this.#put(key, value, { expect, keepExpiry: options.keepExpiry }, options);
  }

  /** Like `client.create`, with the session's guarantees. */
  async create(key: string, value: unknown, options: CreateOptions = {}): Promise<MutateResult> {
    checkOptions('create', options, PUT_OPTION_NAMES);
    return this.#put(key, value, { expect: 'absent' }, options);
  }

  /** Like `client.delete`. Later reads in this session do not return the deleted value. */
  delete(key: string, options: DeleteOptions = {}): Promise<MutateResult> {
    return this.#deps.dispatch.gate.request('delete', (resolve, reject) => {
      checkOptions('delete', options, DELETE_OPTION_NAMES);
      this.#checkCapacity(key);
      const expect = optionalExpectation(options);
      const { dispatch } = this.#deps;
      const waiter = this.#createWriteWaiter(key, true, resolve, reject);
      this.#order
        .after(key, options, DELETE_OPTION_NAMES, (given, above) =>
          dispatch.mutate(key, { kind: 'delete', expect }, given, dispatch.deadline(given), waiter, { above }),
        )
        .catch(reject);
    });
  }

  /** Like `client.increment`. Later reads in this session return this value or a newer one. */
  increment(key: string, by = 1, options: IncrementOptions = {}): Promise<IncrementResult> {
    return this.#deps.dispatch.gate.run('increment', () => this.#increment(key, by, options));
  }

  async #increment(key: string, by: number, options: IncrementOptions): Promise<IncrementResult> {
    this.#checkCapacity(key);
    const { incrementer, engine } = this.#deps;
    const write: { stands?: boolean } = {};
    const onReply = (reply: MutateReply): void => {
      write.stands = this.#seenVersions.wrote(key, false, reply, engine.nodes.ring.replicasOf(key).length);
    };
    const result = await this.#order.after(key, options, INCREMENT_OPTION_NAMES, (given, above) =>
      incrementer.run(key, by, given, { above, onReply }),
    );
    // An increment that fell back to compare-and-set reports no ballot for the session to track, so read the key to get
    // one. The increment was applied, so a failed read must not reject the call.
    write.stands ??= await this.#get(key, { level: 'QUORUM', signal: options.signal }).then(
      () => true,
      () => false,
    );
    return write.stands ? result : { ...result, receipt: supersededReceipt(result.receipt) };
  }

  /** Stops tracking the key, so its next read may return an older state. */
  forget(key: string): void {
    checkKey(key);
    this.#seenVersions.forget(key);
  }

  /** Not supported: use `client.transaction`. */
  transaction(_unsupported: never): Promise<never> {
    return Promise.reject(unsupportedInSessionError('transaction'));
  }

  /** Not supported: use `client.atomic`. */
  atomic(_unsupported: never): never {
    throw unsupportedInSessionError('atomic');
  }

  /** Not supported: use `client.snapshot`. */
  snapshot(_unsupported: never): Promise<never> {
    return Promise.reject(unsupportedInSessionError('snapshot'));
  }

  #put(key: string, value: unknown, wanted: WriteConditions, options: PutOptions): Promise<MutateResult> {
    return this.#deps.dispatch.gate.request('write', (resolve, reject) => {
      this.#checkCapacity(key);
      const { dispatch } = this.#deps;
      const waiter = this.#createWriteWaiter(key, false, resolve, reject);
      const kept = this.#order.mayDelay(key) ? deepCopy(value) : value;
      this.#order
        .after(key, options, PUT_OPTION_NAMES, (given, above) =>
          dispatch.put(key, kept, { ...wanted, above }, given, dispatch.deadline(given), waiter),
        )
        .catch(reject);
    });
  }

  #createWriteWaiter(
    key: string,
    isDelete: boolean,
    resolve: (result: MutateResult) => void,
    reject: (error: FulcrumError) => void,
  ): Waiter<MutateResult> {
    return {
      resolve: (result, reply: Reply) => {
        const replicaCount = this.#deps.engine.nodes.ring.replicasOf(key).length;
        const isEffective = this.#seenVersions.wrote(key, isDelete, reply as MutateReply, replicaCount);
        resolve(isEffective ? result : { ...result, receipt: supersededReceipt(result.receipt) });
      },
      reject,
    };
  }

  /** Throws OVERLOADED for a new key if the session is full. Evicting a key would silently break the guarantees. */
  #checkCapacity(key: string): void {
    checkKey(key);
    if (this.#seenVersions.size < this.#keysMax || this.#seenVersions.of(key) !== undefined) return;
    throw permanentRefusal(
      'OVERLOADED',
      `this session already tracks ${this.#seenVersions.size} keys and cannot track another. ` +
        'Nothing was sent. Start another session, call session.forget(key) for unneeded keys, or raise `keysMax`',
    );
  }
}

function unsupportedInSessionError(call: string): FulcrumError {
  return invalidArgument(
    'sessions do not support transactions, because a commit returns no versions to track. Nothing was sent; ' +
      `use client.${call}, and read its keys at QUORUM`,
  );
}

function checkKeysMax({ keysMax = DEFAULT_TRACKED_KEYS }: SessionOptions): number {
  if (Number.isSafeInteger(keysMax) && keysMax >= 1 && keysMax <= SESSION_KEYS_MAX) return keysMax;
  return refuse(`keysMax must be a whole number from 1 to ${SESSION_KEYS_MAX}, not ${String(keysMax)}`);
}
