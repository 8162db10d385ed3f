/** Applies a peer's batch of reads or writes, waits until the result is durable and sends one acknowledgement. */
import type { AcceptMessage, ReadMessage, WriteMessage } from '../../core/register/peer-message.js';
import type { PackedOwnerWrites } from '../../ports/codecs.js';
import type { BatchAckFrame, SingleReplyFrame } from '../../ports/peers.js';

export interface BatchReplica {
  /** Number of client reads and writes that this replica has served for other coordinators. */
  served: number;
  readonly ownerPath: {
    /**
     * Applies a batch of writes from the node that owns their keys. `done` receives the indexes of the writes that
     * could not be applied, for which the sender must send the whole record.
     */
    applyOwnerWrites(frame: PackedOwnerWrites, from: string, done: (exceptions: readonly number[]) => void): void;
  };
  /** Reports whether the message's ballot is the locally accepted one, and whether the local record is durable. */
  compare(message: ReadMessage, done: (same: boolean, isDurable: boolean) => void): void;
  /** Applies a last-writer-wins write without waiting for the disk. `taken` is false if the replica rejects it. */
  write(message: WriteMessage, from: string, done: (taken: boolean, isDurable: boolean) => void): void;
  /** Like `write`, for a claim. */
  acceptClaim(message: AcceptMessage, from: string, done: (taken: boolean, isDurable: boolean) => void): void;
  /** Calls `run` once all changes made so far are durable. */
  whenWritten(run: () => void): void;
}

/**
 * Handles one batch of reads or writes from a peer. Rejects every message if `current` is false, which means that the
 * sender has a different policy or membership epoch, or that this node is not a voter.
 */
export function handleBatch(
  replica: BatchReplica,
  frame: SingleReplyFrame,
  from: string,
  current: boolean,
  respond: (frame: BatchAckFrame) => void,
): void {
  const { id: to, messages } = frame;
  const answer = (exceptions: readonly number[]): void => respond({ kind: 'agreed', to, bulk: false, exceptions });
  replica.served += messages.length;
  if (!current) answer([...messages.keys()]);
  else if (frame.kind === 'ownerWrite')
    replica.ownerPath.applyOwnerWrites(frame, from, (exceptions) => {
      replica.whenWritten(() => answer(exceptions));
    });
  else if (frame.kind === 'compare') handleEachMessage(replica, frame.messages, replica.compare.bind(replica), answer);
  else if (frame.kind === 'claim')
    handleEachMessage(replica, frame.messages, (message, done) => replica.acceptClaim(message, from, done), answer);
  else handleEachMessage(replica, frame.messages, (message, done) => replica.write(message, from, done), answer);
}

function handleEachMessage<M>(
  replica: BatchReplica,
  messages: readonly M[],
  judge: (message: M, done: (agrees: boolean, isDurable: boolean) => void) => void,
  answer: (exceptions: readonly number[]) => void,
): void {
  const exceptions: number[] = [];
  let left = messages.length;
  let areDurable = true;
  messages.forEach((message, index) => {
    judge(message, (agrees, isDurable) => {
      if (!agrees) exceptions.push(index);
      areDurable &&= isDurable;
      left -= 1;
      if (left > 0) return;
      if (areDurable) answer(exceptions);
      else replica.whenWritten(() => answer(exceptions));
    });
  });
}
