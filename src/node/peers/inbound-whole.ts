/** Carries out a frame of a peer that is answered as a whole: one durable moment, one small answer. */
import type { ReadMessage, WriteMessage } from '../../core/register/peer-message.js';
import type { PackedFollows } from '../../ports/codecs.js';
import type { AgreedFrame, WholeFrame } from '../../ports/peers.js';

export interface WholeReplica {
  /** Reads and writes of callers that it was asked for by other nodes so far. */
  served: number;
  readonly ownerPath: {
    /** Makes again what the owners of these keys have made of them, but for those whose state this replica needs. */
    follow(frame: PackedFollows, from: string, done: (exceptions: readonly number[]) => void): void;
  };
  /** Whether this is the accepted ballot here, and whether that is durable. */
  compare(message: ReadMessage, done: (same: boolean, isDurable: boolean) => void): void;
  /** Takes a latency write, which is not durable yet; false: something else is in the way. */
  write(message: WriteMessage, from: string, done: (taken: boolean, isDurable: boolean) => void): void;
  /** Calls back once all that was changed so far is durable. */
  whenWritten(run: () => void): void;
}

/** `current`: it was sent under the epochs of this node; else nothing of it is done. */
export function answerWhole(
  replica: WholeReplica,
  frame: WholeFrame,
  from: string,
  current: boolean,
  respond: (frame: AgreedFrame) => void,
): void {
  const { id: to, messages } = frame;
  const answer = (exceptions: readonly number[]): void => respond({ kind: 'agreed', to, bulk: false, exceptions });
  replica.served += messages.length;
  if (!current) answer([...messages.keys()]);
  else if (frame.kind === 'follow')
    replica.ownerPath.follow(frame, from, (exceptions) => {
      replica.whenWritten(() => answer(exceptions));
    });
  else if (frame.kind === 'compare') oneByOne(replica, frame.messages, replica.compare.bind(replica), answer);
  else oneByOne(replica, frame.messages, (message, done) => replica.write(message, from, done), answer);
}

function oneByOne<M>(
  replica: WholeReplica,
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
