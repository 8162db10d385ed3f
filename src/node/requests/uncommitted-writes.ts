/**
 * Tracks, per key, the owner writes that still await a majority. If a competing round preempts them, they must be
 * retried before newer writes push them out of the key's operation window (docs/protocol.md rule 6f).
 */
import type { Ballot } from '../../core/register/ballot.js';
import { TransientMap } from '../../core/util/transient-map.js';
import type { OwnWrite } from '../replica/owner-path.js';

interface UncommittedWrite {
  readonly pending: object;
  readonly write: OwnWrite;
  readonly batch: {
    /** Moves the batch's uncommitted writes to the key onto the slow path. */
    retry(key: string): void;
    /** Sends the batch, unless it has been sent. */
    close(): void;
  };
}

export class UncommittedWrites {
  /** The writes of each key, oldest first. */
  readonly #byKey = new TransientMap<string, UncommittedWrite[]>();

  add(key: string, write: UncommittedWrite): void {
    const writes = this.#byKey.get(key);
    if (writes === undefined) this.#byKey.set(key, [write]);
    else writes.push(write);
  }

  remove(key: string, write: UncommittedWrite): void {
    const writes = this.#byKey.get(key);
    const index = writes?.indexOf(write) ?? -1;
    if (index < 0) return;
    if (writes!.length === 1) this.#byKey.delete(key);
    else if (index === 0) writes!.shift();
    else writes!.splice(index, 1);
  }

  /** Returns the ballot of the key's oldest uncommitted write, if there is one. */
  oldestBallot(key: string): Ballot | undefined {
    return this.#byKey.get(key)?.[0]!.write.record.accepted;
  }

  newest(key: string): UncommittedWrite | undefined {
    return this.#byKey.get(key)?.at(-1);
  }

  /** Sends the key's writes now. A prepare that overtook them would make the replicas refuse them. */
  send(key: string): void {
    this.newest(key)?.batch.close();
  }

  /** Moves the key's uncommitted writes onto the slow path, oldest first. */
  retry(key: string): void {
    const writes = this.#byKey.get(key);
    if (writes === undefined) return;
    for (const batch of new Set(writes.map((write) => write.batch))) batch.retry(key);
  }
}
