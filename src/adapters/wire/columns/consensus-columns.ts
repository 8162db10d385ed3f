/**
 * Encodes batches of Paxos prepares and accepts column by column. The columns cover the usual messages; a batch with
 * any other message uses the general encoding in message-codec.ts.
 */
import { keyProblem } from '../../../core/limits/key-value-limits.js';
import { isNoBallot, NO_BALLOT, sameBallot } from '../../../core/register/ballot.js';
import type { AcceptMessage, PeerReply, PrepareMessage } from '../../../core/register/peer-message.js';
import { CodecError } from '../codec-error.js';
import type { FrameReader } from '../frame-reader.js';
import type { FrameWriter } from '../frame-writer.js';
import { readState, stateBytes, writeState } from '../state-codec.js';
import { readBallots, writeBallots } from './ballot-column.js';
import { readTexts, writeTexts } from './variable-length-columns.js';

type Proposal = PrepareMessage | AcceptMessage;

/**
 * Whether the message can be encoded in columns. There is no column for `skewEvidence` or `history`, and a `base` of
 * NO_BALLOT would be decoded as a missing `base`.
 */
export function fitsColumns(message: Proposal): boolean {
  if (message.skewEvidence !== undefined || message.history !== undefined) return false;
  return message.kind === 'prepare' || message.base === undefined || !isNoBallot(message.base);
}

export function writePrepares(writer: FrameWriter, messages: readonly Proposal[]): void {
  const keys = messages.map(({ key }) => key);
  const ballots = messages.map(({ ballot }) => ballot);
  writeTexts(writer, keys);
  writeBallots(writer, ballots);
}

export function readPrepares(reader: FrameReader, count: number): PrepareMessage[] {
  const keys = readKeys(reader, count);
  const ballots = readBallots(reader, count, false);
  return keys.map((key, i) => ({ kind: 'prepare', key, ballot: ballots[i]!, skewEvidence: undefined }));
}

export function writeAccepts(writer: FrameWriter, messages: readonly AcceptMessage[]): void {
  writePrepares(writer, messages);
  const bases = messages.map(({ base }) => base ?? NO_BALLOT);
  writeBallots(writer, bases);
  for (const { state } of messages) writer.fill(stateBytes(state), state, writeState);
}

export function readAccepts(reader: FrameReader, count: number): AcceptMessage[] {
  const keys = readKeys(reader, count);
  const ballots = readBallots(reader, count, false);
  const bases = readBallots(reader, count, true);
  return keys.map((key, i) => {
    const { at, length } = reader.openColumn();
    const state = readState(reader.getBytes(at, length));
    const base = isNoBallot(bases[i]!) ? undefined : bases[i];
    return { kind: 'accept', key, ballot: ballots[i]!, state, skewEvidence: undefined, base };
  });
}

/** Whether all replies are the same promise for a key without a state, so that one can be sent for all. */
export function areSamePromise(replies: readonly PeerReply[]): boolean {
  const [first] = replies;
  if (first?.kind !== 'promised') return false;
  return replies.every(
    (reply) =>
      reply.kind === 'promised' &&
      reply.state === null &&
      reply.maxOpTime === first.maxOpTime &&
      reply.incarnation === first.incarnation &&
      sameBallot(reply.accepted, first.accepted) &&
      sameBallot(reply.floor, first.floor),
  );
}

/** Reads keys sent by another node. That node has already validated them, so an invalid key rejects the whole frame. */
export function readKeys(reader: FrameReader, count: number): string[] {
  const keys = readTexts(reader, count);
  for (const key of keys) {
    const problem = keyProblem(key);
    if (problem !== undefined) throw new CodecError(problem);
  }
  return keys;
}
