/** Encodes reply frames between nodes. */
import { FRAME_OPERATIONS_MAX } from '../../core/defaults.js';
import { NO_BALLOT } from '../../core/register/ballot.js';
import type { PeerReply } from '../../core/register/peer-message.js';
import type { ReplyFrame } from '../../ports/peers.js';
import { CodecError } from './codec-error.js';
import { splitIntoFrameBatches, peerReplyBytes, repairReplyBytes, replyBytes } from './frame-splitting.js';
import { readFrame, type FrameReader } from './frame-reader.js';
import { FrameWriter } from './frame-writer.js';
import { readPeerView, writePeerView } from './heartbeat-flags.js';
import { FRAME_ID_MAX, readLinkHello, type LinkHello, type FrameWithWalPosition } from './link-frames.js';
import { areSamePromise } from './columns/consensus-columns.js';
import { readNumbers, writeNumbers } from './columns/number-column.js';
import { readReplies, writeReplies } from './columns/reply-columns.js';
import { peerReplyCodec, readMessages, repairReplyCodec, writeMessages } from './message-codec.js';

const KIND_HELLO = 1;
const KIND_HEARTBEAT = 2;
const KIND_UNIFORM = 3;
const KIND_REPLIES = 4;
const KIND_FORWARDED = 5;
const KIND_REPAIRED = 6;
const KIND_AGREED = 7;

/** A reply that reports that a slow request frame is still arriving. It answers frame ID 0, which no request uses. */
export const UPLOAD_PROGRESS = { kind: 'uniform', to: 0, bulk: false, indexes: null, reply: 'same' } as const;
/** One reply that answers all the listed requests. */
const KIND_REPEATED = 8;

const KIND_NUMBERS = {
  uniform: KIND_UNIFORM,
  replies: KIND_REPLIES,
  forwarded: KIND_FORWARDED,
  repaired: KIND_REPAIRED,
  agreed: KIND_AGREED,
} as const;

/** The highest index of a message within a frame. */
const INDEX_MAX = FRAME_OPERATIONS_MAX - 1;

type LinkReply = FrameWithWalPosition<ReplyFrame> | { readonly kind: 'hello'; readonly hello: LinkHello };

const writer = new FrameWriter();

/** Encodes a reply to another node. `position` is how far this node's write-ahead log is synced to disk. */
export function encodeReplyFrame(frame: ReplyFrame, position: number): Buffer {
  writer.begin().number(position);
  if (frame.kind === 'heartbeat') {
    writer.number(KIND_HEARTBEAT);
    writer.number(frame.sentMs);
    writer.number(frame.clock);
    writer.number(frame.users);
    writePeerView(writer, frame);
    return writer.finish();
  }
  const isRepeated = frame.kind === 'replies' && areSamePromise(frame.replies);
  writer.number(isRepeated ? KIND_REPEATED : KIND_NUMBERS[frame.kind]);
  writer.number(frame.to);
  writer.bool(frame.bulk);
  const indexes = frame.kind === 'agreed' ? frame.exceptions : frame.indexes;
  // Nil means that the reply applies to every message of the request frame.
  if (indexes === null) writer.nil();
  else writeNumbers(writer, indexes);
  if (frame.kind === 'agreed') return writer.finish();
  if (frame.kind === 'uniform') writer.bool(frame.reply === 'accepted');
  else if (frame.kind === 'replies')
    writeMessages(writer, peerReplyCodec, isRepeated ? frame.replies.slice(0, 1) : frame.replies);
  else if (frame.kind === 'repaired') writeMessages(writer, repairReplyCodec, frame.replies);
  else writeReplies(writer, frame.replies);
  return writer.finish();
}

/** Splits replies into frames within the size limit. Each frame lists the indexes of the requests it answers. */
export function splitReplyFrame(frame: ReplyFrame): readonly ReplyFrame[] {
  if (!('replies' in frame)) return [frame];
  const parts = splitReplies(frame);
  if (parts.length === 1) return [frame];
  let from = 0;
  return parts.map((replies) => {
    const indexes = frame.indexes.slice(from, (from += replies.length));
    return { ...frame, indexes, replies } as ReplyFrame;
  });
}

function splitReplies(frame: Extract<ReplyFrame, { readonly replies: unknown }>): (readonly unknown[])[] {
  if (frame.kind === 'replies') return splitIntoFrameBatches(frame.replies, peerReplyBytes);
  return frame.kind === 'forwarded'
    ? splitIntoFrameBatches(frame.replies, replyBytes)
    : splitIntoFrameBatches(frame.replies, repairReplyBytes);
}

/** Decodes a reply frame or a handshake from another node. Throws a CodecError for malformed input. */
export function decodeLinkReply(message: Buffer): LinkReply {
  return readFrame(message, readLinkReply);
}

function readLinkReply(reader: FrameReader): LinkReply {
  const position = reader.uint(Number.MAX_SAFE_INTEGER);
  const kind = reader.uint(KIND_REPEATED);
  if (kind === KIND_HELLO) return { kind: 'hello', hello: readLinkHello(reader) };
  return { kind: 'positioned', position, frame: readReplyFrame(reader, kind) };
}

function readReplyFrame(reader: FrameReader, kind: number): ReplyFrame {
  if (kind === KIND_HEARTBEAT) {
    const fields = { sentMs: reader.number(), clock: reader.uint(Number.MAX_SAFE_INTEGER) };
    return { kind: 'heartbeat', ...fields, users: reader.uint(Number.MAX_SAFE_INTEGER), ...readPeerView(reader) };
  }
  const to = reader.uint(FRAME_ID_MAX);
  const bulk = reader.bool();
  const indexes = reader.nil() ? null : readNumbers(reader, INDEX_MAX);
  if (kind === KIND_UNIFORM) return { kind: 'uniform', to, bulk, indexes, reply: reader.bool() ? 'accepted' : 'same' };
  if (kind === KIND_AGREED) return { kind: 'agreed', to, bulk, exceptions: indexes ?? [] };
  if (indexes === null) throw new CodecError('the reply frame does not list the requests that it answers');
  if (kind === KIND_REPLIES)
    return { kind: 'replies', to, bulk, indexes, replies: readPeerReplies(reader, indexes.length) };
  if (kind === KIND_REPEATED) {
    const [reply] = readPeerReplies(reader, 1);
    return { kind: 'replies', to, bulk, indexes, replies: indexes.map(() => reply!) };
  }
  if (kind === KIND_FORWARDED)
    return { kind: 'forwarded', to, bulk, indexes, replies: readReplies(reader, indexes.length) };
  if (kind === KIND_REPAIRED)
    return { kind: 'repaired', to, bulk, indexes, replies: readMessages(reader, repairReplyCodec, indexes.length) };
  throw new CodecError(`received a frame of unknown kind ${kind}`);
}

function readPeerReplies(reader: FrameReader, count: number): PeerReply[] {
  const replies = readMessages(reader, peerReplyCodec, count);
  for (const reply of replies)
    if ('state' in reply && (reply.state === null) !== (reply.accepted === NO_BALLOT))
      throw new CodecError("a replica's reply must have both a state and an accepted ballot, or neither");
  return replies;
}
