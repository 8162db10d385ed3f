/**
 * Writes of keys by the process that owns them (core/register/owner-path), here and at the other home replicas: made again
 * from the operations, and logged as the frame in which they came.
 */
import { sameBallot, successor, type Ballot, type ProcessId } from '../../core/register/ballot.js';
import {
  follow,
  ownerBallot,
  type FollowContext,
  type Followed,
  type FollowMessage,
  type OwnerTerms,
} from '../../core/register/owner-path.js';
import type { Operation } from '../../core/register/operation.js';
import type { Record } from '../../core/register/register.js';
import type { FollowCodec, Follows, PackedFollows } from '../../ports/codecs.js';
import type { FrameReplay, StoreChange } from '../../ports/store.js';
import type { CachedRecord } from '../records/record-table.js';
import { newRecord, type GroupCommit, type NewRecord } from './group-commit.js';
import type { Registers } from './registers.js';
import type { RecordStep } from './record-watcher.js';

interface OwnerPathParts {
  readonly self: ProcessId;
  readonly registers: Registers;
  readonly commit: GroupCommit;
  readonly followCodec: FollowCodec;
  /** Is told of each new record in the turn in which it is made. */
  readonly followed: (step: RecordStep) => void;
}

/** What this process has made of a record that it owns. */
export interface OwnWrite extends Followed {
  /** The ballot under which the record was accepted before. */
  readonly parent: Ballot;
  readonly change: NewRecord;
}

export class OwnerPath {
  constructor(private readonly parts: OwnerPathParts) {}

  /**
   * Rule 6 for one operation on a key that this process owns: the new record is there when this returns. It is durable once
   * the frame is that brings it to the others: `sent`, before the next commit is written. undefined: the operation has to
   * take the path by itself.
   */
  own(key: string, terms: OwnerTerms, context: FollowContext): OwnWrite | undefined {
    const entry = this.#parentOf(key, terms.operation);
    if (entry === undefined || ownerBallot(entry.record, terms) === undefined) return undefined;
    const { accepted: parent } = entry.record;
    const followed = follow(entry.record, terms.operation, context);
    if (followed === undefined) return undefined;
    const { record, outcome } = followed;
    return { record, outcome, parent, change: this.#replace(key, entry.record, record, this.parts.self.node) };
  }

  /** The frame with all that was made by `own` since the last one, and the records that it was made to. */
  sent(follows: Follows, changes: readonly StoreChange[]): PackedFollows {
    const packed = this.pack(follows);
    this.parts.commit.addFrame({ bytes: packed.packed, changes });
    return packed;
  }

  pack(follows: Follows): PackedFollows {
    return { context: follows.context, messages: follows.messages, packed: this.parts.followCodec.pack(follows) };
  }

  /** Calls back before the next commit is written. */
  beforeCommit(run: () => void): void {
    this.parts.commit.beforeWrite(run);
  }

  /** What the owners of these keys have made. `done` is told for which messages this replica needs the state itself. */
  follow(
    { context, messages, packed }: PackedFollows,
    from: string,
    done: (exceptions: readonly number[]) => void,
  ): void {
    const exceptions: number[] = [];
    const changes: StoreChange[] = [];
    const applied: FollowMessage[] = [];
    let left = 1;
    const finish = (): void => {
      left -= 1;
      if (left === 0) done(exceptions);
    };
    for (let index = 0; index < messages.length; index += 1) {
      const message = messages[index]!;
      const { key } = message;
      const entry = this.#parentOf(key, message.operation);
      const change = entry === undefined ? undefined : this.#followed(entry, message, context, from);
      if (change !== undefined) {
        changes.push(change);
        applied.push(message);
      } else if (entry !== undefined) {
        if (!isThere(entry.record, message)) exceptions.push(index);
      } else {
        left += 1;
        this.parts.registers.fetch(key, (fetched) => {
          if (!this.#followAlone(fetched, message, context, from)) exceptions.push(index);
          finish();
        });
      }
    }
    if (applied.length > 0) {
      const bytes =
        applied.length === messages.length ? packed : this.parts.followCodec.pack({ context, messages: applied });
      this.parts.commit.addFrame({ bytes, changes });
    }
    finish();
  }

  /** What an operation makes has a window of its own, and a value too unless a condition may fail. */
  #parentOf(key: string, { mutation }: Operation): CachedRecord | undefined {
    return this.parts.registers.cached(key, mutation.expect === null ? 'lent' : 'whole');
  }

  /** One whose record had to be fetched: it is logged by itself. */
  #followAlone(entry: CachedRecord, message: FollowMessage, context: FollowContext, from: string): boolean {
    const change = this.#followed(entry, message, context, from);
    if (change !== undefined) this.parts.commit.add(change);
    return change !== undefined || isThere(entry.record, message);
  }

  #followed(entry: CachedRecord, message: FollowMessage, context: FollowContext, from: string): NewRecord | undefined {
    const { key, parent, operation } = message;
    if (!sameBallot(entry.record.accepted, parent)) return undefined;
    const followed = follow(entry.record, operation, context);
    return followed && this.#replace(key, entry.record, followed.record, from);
  }

  #replace(key: string, before: Record, after: Record, from: string): NewRecord {
    const change = newRecord(key, before, after);
    this.parts.commit.addFramed(change);
    this.parts.followed({ key, before, after, from });
    return change;
  }
}

/** Whether a record is what the message asks for already: the network may bring a frame twice. */
function isThere({ accepted }: Record, { parent }: FollowMessage): boolean {
  return sameBallot(accepted, successor(parent));
}

/** Makes the records of a logged frame again, but for those that have gone on since. */
export function replayOf(codec: FollowCodec): FrameReplay {
  return {
    keysOf: (bytes) => codec.unpack(bytes).messages.map(({ key }) => key),
    replay: (bytes, recordOf) => {
      const { context, messages } = codec.unpack(bytes);
      const made = new Map<string, Record>();
      for (const { key, parent, operation } of messages) {
        const record = made.get(key) ?? recordOf(key);
        if (record === undefined || !sameBallot(record.accepted, parent)) continue;
        const followed = follow(record, operation, context);
        if (followed !== undefined) made.set(key, followed.record);
      }
      return Array.from(made, ([key, record]) => ({ key, record }));
    },
  };
}
