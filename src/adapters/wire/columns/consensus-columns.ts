/**
 * Encodes batches of Paxos prepares and accepts column by column. The columns cover the usual messages; a batch with
 * any other message uses the general encoding in message-codec.ts. The columns for histories come last, and only if a
 * message has one.
 */
import { keyProblem } from '../../../core/limits/key-value-limits.js';
import { isNoBallot, NO_BALLOT, sameBallot } from '../../../core/register/ballot.js';
import { areSortedEntries, type EncodedHistory } from '../../../core/register/op-history.js';
import type { AcceptMessage, PeerReply, PrepareMessage } from '../../../core/register/peer-message.js';
import { CodecError } from '../codec-error.js';
import type { FrameReader } from '../frame-reader.js';
import type { FrameWriter } from '../frame-writer.js';
import { readState, stateBytes, writeState } from '../state-codec.js';
import { readBallots, writeBallots } from './ballot-column.js';
import { readIntegers, readUints, writeIntegers, writeUints } from './number-column.js';
import { readByteArrays, readTexts, writeByteArrays, writeTexts } from './variable-length-columns.js';

type Proposal = PrepareMessage | AcceptMessage;

const NO_HISTORY = 0;
const ADDED_ENTRIES = 1;
const WHOLE_HISTORY = 2;
const NO_BYTES = new Uint8Array(0);

/**
 * Whether the message can be encoded in columns. There is no column for `skewEvidence`, and an optional ballot of
 * NO_BALLOT would be decoded as missing.
 */
export function fitsColumns(message: Proposal): boolean {
  const optional = message.kind === 'prepare' ? message.history : message.base;
  return message.skewEvidence === undefined && (optional === undefined || !isNoBallot(optional));
}

function writeKeysAndBallots(writer: FrameWriter, messages: readonly Proposal[]): void {
  const keys = messages.map(({ key }) => key);
  const ballots = messages.map(({ ballot }) => ballot);
  writeTexts(writer, keys);
  writeBallots(writer, ballots);
}

export function writePrepares(writer: FrameWriter, messages: readonly PrepareMessage[]): void {
  writeKeysAndBallots(writer, messages);
  if (!messages.some(hasHistory)) return;
  const known = messages.map(({ history }) => history ?? NO_BALLOT);
  writeBallots(writer, known);
}

export function readPrepares(reader: FrameReader, count: number): PrepareMessage[] {
  const keys = readKeys(reader, count);
  const ballots = readBallots(reader, count, false);
  const known = reader.isAtEnd ? [] : readBallots(reader, count, true);
  return keys.map((key, i) => {
    const ballot = ballots[i]!;
    const history = known[i] ?? NO_BALLOT;
    return isNoBallot(history)
      ? { kind: 'prepare', key, ballot, skewEvidence: undefined }
      : { kind: 'prepare', key, ballot, skewEvidence: undefined, history };
  });
}

export function writeAccepts(writer: FrameWriter, messages: readonly AcceptMessage[]): void {
  writeKeysAndBallots(writer, messages);
  const bases = messages.map(({ base }) => base ?? NO_BALLOT);
  writeBallots(writer, bases);
  for (const { state } of messages) writer.fill(stateBytes(state), state, writeState);
  if (!messages.some(hasHistory)) return;
  const histories = messages.map(({ history }) => history);
  writeHistories(writer, histories);
}

export function readAccepts(reader: FrameReader, count: number): AcceptMessage[] {
  const keys = readKeys(reader, count);
  const ballots = readBallots(reader, count, false);
  const bases = readBallots(reader, count, true);
  const states = keys.map(() => {
    const { at, length } = reader.openColumn();
    return readState(reader.getBytes(at, length));
  });
  const histories = reader.isAtEnd ? [] : readHistories(reader, count);
  return keys.map((key, i) => {
    const [ballot, state, history] = [ballots[i]!, states[i]!, histories[i]];
    const base = isNoBallot(bases[i]!) ? undefined : bases[i];
    return history === undefined
      ? { kind: 'accept', key, ballot, state, skewEvidence: undefined, base }
      : { kind: 'accept', key, ballot, state, skewEvidence: undefined, base, history };
  });
}

function hasHistory({ history }: Proposal): boolean {
  return history !== undefined;
}

function writeHistories(writer: FrameWriter, histories: readonly (EncodedHistory | undefined)[]): void {
  const kinds = histories.map((each) => (!each ? NO_HISTORY : each.floor === null ? ADDED_ENTRIES : WHOLE_HISTORY));
  const floors = histories.map((each) => each?.floor ?? 0);
  const entries = histories.map((each) => each?.bytes ?? NO_BYTES);
  writeUints(writer, kinds);
  writeIntegers(writer, floors);
  writeByteArrays(writer, entries);
}

function readHistories(reader: FrameReader, count: number): (EncodedHistory | undefined)[] {
  const kinds = readUints(reader, count, WHOLE_HISTORY);
  const floors = readIntegers(reader, count);
  return readByteArrays(reader, count).map((bytes, i) => {
    if (!areSortedEntries(bytes)) throw new CodecError("the key's history is malformed");
    return kinds[i] === NO_HISTORY ? undefined : { floor: kinds[i] === WHOLE_HISTORY ? floors[i]! : null, bytes };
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
