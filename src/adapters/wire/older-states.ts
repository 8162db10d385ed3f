/** Removes the retained outcomes from the states in a frame for an older node (docs/protocol.md rule 20i). */
import { withoutRetained, type State } from '../../core/register/state.js';
import { supportsFeature } from '../../core/wire-version.js';
import type { ReplyFrame, RequestFrame } from '../../ports/peers.js';

export function requestFrameAt(wireVersion: number, frame: RequestFrame): RequestFrame {
  if (supportsFeature('retainedOutcomes', wireVersion)) return frame;
  if (frame.kind === 'repair') return { ...frame, messages: frame.messages.map(stripped) };
  return frame.kind === 'accept' || frame.kind === 'create'
    ? { ...frame, messages: frame.messages.map(stripped) }
    : frame;
}

export function replyFrameAt(wireVersion: number, frame: ReplyFrame): ReplyFrame {
  if (supportsFeature('retainedOutcomes', wireVersion)) return frame;
  if (frame.kind === 'replies') return { ...frame, replies: frame.replies.map(stripped) };
  if (frame.kind !== 'repaired') return frame;
  const replies = frame.replies.map((reply) =>
    reply.kind === 'records' ? { ...reply, records: reply.records.map(withoutRetained) } : stripped(reply),
  );
  return { ...frame, replies };
}

function stripped<M extends { readonly kind: string; readonly state?: State | null }>(message: M): M {
  return withoutRetained(message);
}
