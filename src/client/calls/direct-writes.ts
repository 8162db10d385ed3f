/** Refuses the writes that a transaction's function makes through the client, instead of through `tx`. */
import { invalidArgument, type FulcrumError } from '../../core/errors.js';
import type { CallStacks, TaskMark } from '../../ports/call-stacks.js';

/** Runs a transaction's function. A refused write fails it even if it ignores the error, so that no part commits alone. */
export async function runWithoutDirectWrites(stacks: CallStacks, task: () => unknown): Promise<unknown> {
  const mark: TaskMark = {};
  const result = await stacks.runMarked(mark, task);
  if (mark.refusal !== undefined) throw mark.refusal;
  return result;
}

/** Returns the error for a write that is part of a transaction's function. Call it on the stack of the write's caller. */
export function directWriteRefusal(stacks: CallStacks, title: string): FulcrumError | undefined {
  const mark = stacks.currentMark();
  if (mark === undefined) return undefined;
  const refusal = invalidArgument(
    `a transaction's function wrote through the client (${title}). Every attempt would repeat the write, and it would stay ` +
      'if the transaction failed. Nothing was written; use tx or tx.collection(collection), or write after the transaction',
  );
  mark.refusal ??= refusal;
  return refusal;
}
