/** The store that a copy writes to. Every write follows a read, so that a lock that is held there is left alone. */
import { expiryOf, isLock, type LockRecord } from '../../client/lock/lock-record.js';
import { isConflict, SKEW_MARGIN_MS } from '../../client/lock/lock.js';
import type { Client, GetResult, MutateResult } from '../../index.js';

const QUORUM = { level: 'QUORUM' } as const;

export interface CopiedValue {
  readonly value: unknown;
  readonly ttlMs: number | undefined;
}

export class CopyDestination {
  /** The holders of the locks that were copied while they were held. They hold the lock in the source, not here. */
  readonly #copiedHolders = new Map<string, string>();

  constructor(private readonly client: Client) {}

  read(key: string): Promise<GetResult> {
    return this.client.get(key, QUORUM);
  }

  /**
   * Replaces what {@link read} returned with `next`, or deletes it if `next` is undefined. Returns undefined, and writes
   * nothing, if the key is a held lock.
   */
  async replace(current: GetResult, next: CopiedValue | undefined): Promise<MutateResult | undefined> {
    const { key } = current;
    const [oldLock, newLock] = [current.value, next?.value].map((value) => (isLock(value) ? value : undefined));
    if (oldLock !== undefined && this.#isHeld(current, oldLock, newLock)) return undefined;
    // A client of the destination may acquire the lock after the read.
    const expect = (oldLock ?? newLock) && (current.found ? current.version! : 'absent');
    try {
      const result = await this.#write(key, next, expect);
      if (newLock?.holder == null) this.#copiedHolders.delete(key);
      else this.#copiedHolders.set(key, newLock.holder);
      return result;
    } catch (error) {
      if (!isConflict(error)) throw error;
      return this.replace(await this.read(key), next);
    }
  }

  async isEmpty(): Promise<boolean> {
    return (await this.client.scanKeys({ ...QUORUM, limit: 1 }).next()).done === true;
  }

  #write(key: string, next: CopiedValue | undefined, expect: string | undefined): Promise<MutateResult> {
    if (next === undefined) return this.client.delete(key, expect === undefined ? QUORUM : { ...QUORUM, expect });
    const options = { ...QUORUM, ttlMs: next.ttlMs };
    if (expect === undefined) return this.client.put(key, next.value, options);
    return this.client.compareAndSet(key, next.value, { ...options, expect });
  }

  #isHeld({ key, version }: GetResult, lock: LockRecord, inSource: LockRecord | undefined): boolean {
    if (lock.holder === null || lock.holder === this.#copiedHolders.get(key)) return false;
    // An earlier run may have copied this lease. Its release keeps the token.
    if (inSource?.token === lock.token && (inSource.holder ?? lock.holder) === lock.holder) return false;
    return expiryOf(lock, version) + SKEW_MARGIN_MS > this.client.clusterTimeMs();
  }
}
