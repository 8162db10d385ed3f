/** Removes the retained outcomes from the states in a frame for an older node (docs/protocol.md rule 20i). */
import { withoutRetained, type State } from '../../core/register/state.js';
import { supportsFeature } from '../../core/wire-version.js';
import type { ReplyFrame, RequestFrame } from '../../ports/peers.js';

export function downgradeRequestFrame(wireVersion: number, frame: RequestFrame): RequestFrame {
  if (supportsFeature('retainedOutcomes', wireVersion)) return frame;
  if (frame.kind === 'repair') return { ...frame, messages: frame.messages.map(stripRetainedOutcomes) };
  return frame.kind === 'accept' || frame.kind === 'create'
    ? { ...frame, messages: frame.messages.map(stripRetainedOutcomes) }
    : frame;
}

export function downgradeReplyFrame(wireVersion: number, frame: ReplyFrame): ReplyFrame {
  if (supportsFeature('retainedOutcomes', wireVersion)) return frame;
  if (frame.kind === 'replies') return { ...frame, replies: frame.replies.map(stripRetainedOutcomes) };
  if (frame.kind !== 'repaired') return frame;
  const replies = frame.replies.map((reply) =>
    reply.kind === 'records' ? { ...reply, records: reply.records.map(withoutRetained) } : stripRetainedOutcomes(reply),
  );
  return { ...frame, replies };
}

function stripRetainedOutcomes<M extends { readonly kind: string; readonly state?: State | null }>(message: M): M {
  return withoutRetained(message);
}
