/**
 * Manages a backup's marks on the transaction slots. A marked slot records the keys that its transactions write, so
 * that the backup can read those keys again (docs/protocol.md rule T12).
 */
import { randomBytes } from 'node:crypto';
import { FulcrumError, retryableRefusal } from '../../core/errors.js';
import type { Micros } from '../../core/register/ballot.js';
import { FIRST_SLOT, type MarkChange, type MarkRequest, type MarkResult } from '../../core/transaction/mark-change.js';
import { SLOT_COUNT, slotKey } from '../../core/transaction/slot.js';
import type { AdminCalls } from '../../ports/admin.js';
import { noNodeReady, RETRY_TIMEOUT_MS, type ReadyNodes } from './ready-nodes.js';

const ALL_SLOTS = Array.from({ length: SLOT_COUNT }, (_, slot) => slot);
/**
 * Timeout of a Marks call. It exceeds the time that a node spends on the call, yet leaves time to renew the marks
 * through another node before they expire.
 */
const TIMEOUT_MS = 8_000;

/** Asks whether transactions are enabled, and changes nothing. Every user may send it. */
export const TRANSACTIONS_QUESTION: MarkRequest = { action: 'take', backup: 'question', pauseMs: 0, slots: [] };
export const ENABLED_DURING_COPY = 'Transactions were enabled during the copy';

type SlotMarkChange = Omit<MarkChange, 'backup'>;

/** Transactions may have committed without the backup learning their keys. Only a new backup can be consistent. */
export class UntrackedTransactions extends FulcrumError {
  constructor(readonly why: string) {
    const message = `${why}, so the result could hold only part of a transaction. It was not completed, and any previous backup or export is unchanged. Run it again.`;
    super({ code: 'UNAVAILABLE', message, definite: true, retryable: true });
  }
}

export class SlotMarks {
  /** The keys that the marks have listed. The caller removes a key before it reads the key again. */
  readonly written = new Set<string>();
  readonly #backupId = randomBytes(8).toString('hex');
  readonly #marksBySlot = new Map<number, { readonly createdAt: Micros; readonly sequence: number }>();
  #hasLostMark = false;

  constructor(private readonly nodes: ReadyNodes) {}

  /** Whether transactions had been enabled when this was called. Changes nothing. */
  async areNeeded(): Promise<boolean> {
    const endMs = performance.now() + RETRY_TIMEOUT_MS;
    await this.nodes.discover();
    for (let tries = 0; ; tries += 1) {
      try {
        return (await this.#nodeFor(FIRST_SLOT, tries).marks(TRANSACTIONS_QUESTION, TIMEOUT_MS)).isEnabled;
      } catch (error) {
        if (performance.now() > endMs) throw error;
        await this.nodes.recoverFrom(error as Error);
      }
    }
  }

  /** Marks every slot. Returns false, and marks none, while another backup holds the first slot. */
  async mark(): Promise<boolean> {
    await this.#changeMarks({ action: 'mark', pauseMs: 0 }, [FIRST_SLOT]);
    if (this.#marksBySlot.size === 0) return false;
    await this.#changeMarks({ action: 'mark', pauseMs: 0 }, ALL_SLOTS);
    return true;
  }

  /** Adds the keys of all earlier commits to `written`, and pauses further commits. A `pauseMs` of 0 resumes them. */
  take(pauseMs: number): Promise<void> {
    return this.#changeMarks({ action: 'take', pauseMs }, ALL_SLOTS);
  }

  /** Like `take(0)`, but soon gives up on an unavailable slot, so that the next renewal of the others is not late. */
  async renew(): Promise<void> {
    await this.#changeMarks({ action: 'take', pauseMs: 0 }, ALL_SLOTS, TIMEOUT_MS).catch(() => undefined);
  }

  /** Tries once to remove the marks. Any that remain expire. */
  async remove(): Promise<void> {
    if (this.#marksBySlot.size === 0) return;
    // A removed mark must not count as lost.
    this.#marksBySlot.clear();
    await this.#send({ action: 'remove', pauseMs: 0 }, new Set(ALL_SLOTS), 0);
  }

  throwIfLost(): void {
    if (this.#hasLostMark) throw new UntrackedTransactions('The command lost contact with the cluster for too long');
  }

  async #changeMarks(change: SlotMarkChange, slots: readonly number[], retryMs = RETRY_TIMEOUT_MS): Promise<void> {
    const left = new Set(slots);
    let endMs = performance.now() + retryMs;
    for (let failures = 0; left.size > 0;) {
      const before = left.size;
      const problem = await this.#send(change, left, failures);
      this.throwIfLost();
      if (left.size < before) endMs = performance.now() + retryMs;
      if (problem === undefined) continue;
      if (performance.now() > endMs) throw markingFailedError(problem);
      failures += 1;
      await this.nodes.recoverFrom(problem);
    }
  }

  /** Removes the slots that have a result from `left`. Returns an error if some node returned no result. */
  async #send(change: SlotMarkChange, left: Set<number>, failures: number): Promise<Error | undefined> {
    if (this.nodes.ready.size === 0) return noNodeReady();
    const shares = new Map<AdminCalls, number[]>();
    for (const slot of left) {
      const node = this.#nodeFor(slot, failures);
      if (!shares.get(node)?.push(slot)) shares.set(node, [slot]);
    }
    const asked = [...shares].map(async ([node, share]) => {
      const slots = share.map((slot) => ({ slot, received: this.#marksBySlot.get(slot)?.sequence ?? 0 }));
      const { results } = await node.marks({ ...change, backup: this.#backupId, slots }, TIMEOUT_MS);
      if (results.length === 0) throw new Error('a node confirmed no change');
      for (const result of results) {
        left.delete(result.slot);
        this.#receive(result);
      }
    });
    return (await Promise.allSettled(asked)).find((one) => one.status === 'rejected')?.reason as Error | undefined;
  }

  #receive({ slot, mark }: MarkResult): void {
    const held = this.#marksBySlot.get(slot);
    if (held !== undefined && held.createdAt !== mark?.createdAt) this.#hasLostMark = true;
    if (mark === null) return;
    for (const key of mark.taken) this.written.add(key);
    this.#marksBySlot.set(slot, { createdAt: mark.createdAt, sequence: mark.sequence });
  }

  /** Prefers the slot's first replica, to which any other node would forward the write. */
  #nodeFor(slot: number, failures: number): AdminCalls {
    const ids = [...new Set([...this.nodes.replicasOf(slotKey(slot)), ...this.nodes.ready.keys()])];
    if (ids.length === 0) throw noNodeReady();
    return this.nodes.ready.get(ids[failures % ids.length]!)!;
  }
}

function markingFailedError(cause: Error): FulcrumError {
  const message =
    `The command could not track transactions (${cause.message}). Any previous backup or export is unchanged. Run it again ` +
    'when the cluster accepts writes, or add --no-atomic.';
  return retryableRefusal('UNAVAILABLE', message, cause);
}
