/**
 * Removes from outgoing messages the fields that an older node cannot decode. The rest of the code builds messages for
 * the newest wire version. A message that an older node cannot serve even then is never sent to it.
 */
import { withoutRetained, type State } from '../../core/register/state.js';
import type { Reply, Request } from '../../core/requests/request.js';
import { supportsFeature } from '../../core/wire-version.js';
import type { ReplyFrame, RequestFrame } from '../../ports/peers.js';

/** Downgrades a request that the SDK sends or a node forwards. */
export function downgradeRequest(wireVersion: number, request: Request): Request {
  if (supportsFeature('validation', wireVersion)) return request;
  let known = request;
  if (known.kind === 'get' && known.validation !== undefined) known = { ...known, validation: undefined };
  if (known.kind === 'mutate' && known.hasFirstReads) known = { ...known, hasFirstReads: undefined };
  if (known.reservation && !supportsFeature('reservations', wireVersion)) known = { ...known, reservation: undefined };
  if (known.isRetry && !supportsFeature('retryFlag', wireVersion)) known = { ...known, isRetry: undefined };
  return known;
}

export function downgradeRequestFrame(wireVersion: number, newest: RequestFrame): RequestFrame {
  if (supportsFeature('histories', wireVersion)) return newest;
  const frame = withoutHistories(newest);
  if (supportsFeature('retainedOutcomes', wireVersion)) return frame;
  if (frame.kind === 'forward')
    return { ...frame, messages: frame.messages.map((request) => downgradeRequest(wireVersion, request)) };
  if (frame.kind === 'repair') return { ...frame, messages: frame.messages.map(stripRetainedOutcomes) };
  return frame.kind === 'accept' || frame.kind === 'create'
    ? { ...frame, messages: frame.messages.map(stripRetainedOutcomes) }
    : frame;
}

export function downgradeReplyFrame(wireVersion: number, newest: ReplyFrame): ReplyFrame {
  if (supportsFeature('histories', wireVersion)) return newest;
  const frame = newest.kind === 'replies' ? { ...newest, replies: newest.replies.map(stripHistory) } : newest;
  if (supportsFeature('retainedOutcomes', wireVersion)) return frame;
  if (frame.kind === 'forwarded' && !supportsFeature('increments', wireVersion))
    return { ...frame, replies: frame.replies.map(stripCounter) };
  if (frame.kind === 'replies') return { ...frame, replies: frame.replies.map(stripRetainedOutcomes) };
  if (frame.kind !== 'repaired') return frame;
  const replies = frame.replies.map((reply) =>
    reply.kind === 'records' ? { ...reply, records: reply.records.map(withoutRetained) } : stripRetainedOutcomes(reply),
  );
  return { ...frame, replies };
}

function withoutHistories(frame: RequestFrame): RequestFrame {
  if (frame.kind === 'prepare') return { ...frame, messages: frame.messages.map(stripHistory) };
  return frame.kind === 'accept' ? { ...frame, messages: frame.messages.map(stripHistory) } : frame;
}

function stripHistory<M extends object>(message: M): M {
  return 'history' in message && message.history !== undefined ? { ...message, history: undefined } : message;
}

/** A node without increments can still forward a look-up of one. */
function stripCounter(reply: Reply): Reply {
  return 'counter' in reply ? { ...reply, counter: undefined } : reply;
}

/** See docs/protocol.md rule 20i. */
function stripRetainedOutcomes<M extends { readonly kind: string; readonly state?: State | null }>(message: M): M {
  return withoutRetained(message);
}
