/** Runs the single-key writes of an indexed collection as transactions, which also change its index entries. */
import { FulcrumError } from '../../../core/errors.js';
import { checkOptions } from '../../../core/options/option-names.js';
import type { Receipt } from '../../../core/receipt.js';
import { KEEP_EXPIRY, type Mutation } from '../../../core/register/operation.js';
import { DELETION, type ValueWrite } from '../../../core/register/transaction.js';
import { formatVersion } from '../../../core/register/version.js';
import { sameBytes } from '../../../core/register/state.js';
import { UPDATE_OPTION_NAMES, type MutateOptions, type UpdateOptions } from '../../calls/options.js';
import { checkTtl } from '../../calls/writes.js';
import { queueTimeoutError } from '../../failures.js';
import type { GetResult, MutateResult } from '../../results.js';
import { readEncoded, type EncodedReadResult } from '../../update/key-requests.js';
import { DELETE_KEY, KEEP_BYTES } from '../../update/pending-update.js';
import type { Change, UpdateResult } from '../../update/types.js';
import type { CollectionDeps, DraftOptions } from '../collection-store.js';
import type { CommitDraft } from './index-maintenance.js';
import type { Indexes } from './indexes.js';

const WRITE_SUMMARY = { title: 'write', mutates: true, isSafeToRepeat: false, unresolved: 0 };

/** Returns the write to make, or undefined to leave the key as it is. */
type Decision = (
  read: GetResult,
  stored: EncodedReadResult,
) => Promise<ValueWrite | undefined> | ValueWrite | undefined;

interface Outcome {
  /** The key's state before the last attempt. */
  readonly read: GetResult;
  /** Undefined if nothing was to be written, or if an earlier call with the same `opId` has committed. */
  readonly write: ValueWrite | undefined;
  readonly existed: boolean;
  readonly receipt: Receipt;
}

export class IndexedWrites {
  constructor(
    private readonly indexes: Indexes,
    private readonly deps: CollectionDeps,
  ) {}

  /** Applies a put or a delete that the client has validated. */
  async mutate(key: string, mutation: Mutation, options: MutateOptions, deadlineMs: number): Promise<MutateResult> {
    const [{ level, signal, opId }, timeoutMs] = [options, Math.floor(deadlineMs - this.deps.dispatch.now())];
    if (timeoutMs < 1) throw queueTimeoutError(WRITE_SUMMARY);
    const write =
      mutation.kind === 'put'
        ? { value: mutation.value, encoding: mutation.encoding, ttlMs: mutation.ttlMs }
        : DELETION;
    const expected =
      mutation.expect === null || mutation.expect === 'absent' ? mutation.expect : formatVersion(mutation.expect);
    const terms = { level, signal, opId, timeoutMs, request: [key, write, expected] };
    const { existed, receipt } = await this.#run(key, terms, ({ found, version }) => {
      const currentVersion = found ? version : 'absent';
      if (expected === null || expected === currentVersion) return write;
      const state = !found ? 'has no value' : expected === 'absent' ? 'already exists' : 'has another version';
      const message = `the key ${JSON.stringify(key)} ${state}. Nothing was changed`;
      throw new FulcrumError({
        code: 'CONDITION_FAILED',
        message,
        definite: true,
        retryable: false,
        key,
        currentVersion,
      });
    });
    const version = await this.#versionOf(key, write, deadlineMs);
    return {
      key,
      existed,
      version,
      receipt: { ...receipt, operation: mutation.kind === 'put' ? 'put' : 'delete', version },
    };
  }

  update(key: string, change: Change<unknown>, options: UpdateOptions = {}): Promise<UpdateResult> {
    return this.deps.dispatch.gate.runOuter('update', () => this.#update(key, change, options));
  }

  async #update(key: string, change: Change<unknown>, options: UpdateOptions): Promise<UpdateResult> {
    checkOptions('update', options, UPDATE_OPTION_NAMES);
    const { dispatch } = this.deps;
    const { level, signal, timeoutMs, opId } = options;
    const [ttlMs, deadlineMs] = [
      options.ttlMs === undefined ? KEEP_EXPIRY : checkTtl(options.ttlMs),
      dispatch.deadline(options),
    ];
    let [attempts, next]: [number, unknown] = [0, undefined];
    const terms = { level, signal, timeoutMs, opId, attempts: options.attempts, request: [key] };
    const { read, write, receipt } = await this.#run(key, terms, async (current, { encoded }) => {
      attempts += 1;
      next = await change(current.value, current);
      if (next === undefined) return undefined;
      if (next === DELETE_KEY) return DELETION;
      const { bytes, encoding } = next === KEEP_BYTES ? encoded! : dispatch.encode(next);
      return { value: bytes, encoding, ttlMs };
    });
    if (write === undefined && !receipt.replayed)
      return { key, changed: false, value: read.value, version: read.version, attempts, receipt: read.receipt };
    return {
      key,
      changed: true,
      value: write && next,
      version: await this.#versionOf(key, write, deadlineMs),
      attempts,
      receipt,
    };
  }

  /** Reads a key, and commits the write that `decide` returns together with the changes of its entries. */
  async #run(key: string, options: DraftOptions, decide: Decision): Promise<Outcome> {
    let last!: Pick<Outcome, 'read' | 'write'>;
    let receipt!: Receipt;
    const run = async (draft: CommitDraft): Promise<boolean> => {
      const [stored] = await Promise.all([draft.stored(key), draft.stored(this.indexes.catalogKey)]);
      const { encoded, ...state } = stored;
      last = { read: { ...state, value: draft.decode(encoded) }, write: undefined };
      const write = await decide({ ...state, value: draft.decode(encoded) }, stored);
      if (write === undefined) return stored.found;
      last = { ...last, write };
      draft.setFinalWrite(key, write);
      draft.maintenanceOf(this.indexes).keys.add(key.slice(this.indexes.prefix.length));
      return stored.found;
    };
    const existed = await this.deps.transaction(run, { ...options, onReceipt: (given) => (receipt = given) });
    return { read: last.read, write: receipt.replayed ? undefined : last.write, existed, receipt };
  }

  /**
   * Returns the key's version if it still has the written value, because a commit reports none. Any other version
   * would let a compare-and-set replace a value that its caller has not seen.
   */
  async #versionOf(key: string, write: ValueWrite | undefined, deadlineMs: number): Promise<string> {
    const read = await readEncoded(this.deps.dispatch, key, { level: 'QUORUM' }, { deadlineMs }).catch(() => undefined);
    const { bytes = null, encoding = 'bytes' } = read?.encoded ?? {};
    const isCurrent = encoding === write?.encoding && sameBytes(bytes, write.value);
    return (isCurrent ? read?.version : undefined) ?? formatVersion(this.deps.unusedVersion());
  }
}
