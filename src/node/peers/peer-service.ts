/** Dispatches incoming frames from peers. */
import type { WalPosition } from '../../core/members/wal-position.js';
import type { PeerMessage } from '../../core/register/peer-message.js';
import type { RepairReply, RepairRequest } from '../../core/repair/repair-message.js';
import type { Reply, Request } from '../../core/requests/request.js';
import type { RangeMessage } from '../../core/scan/range-rows.js';
import type { UserListVersion } from '../../ports/access.js';
import type { Clock } from '../../ports/clock.js';
import type { Epochs, ReplyFrame, RequestFrame } from '../../ports/peers.js';
import type { ReplySink } from './pending-replies.js';
import { ReplyBatcher } from './reply-batcher.js';
import { handleBatch, type BatchReplica } from './batch-handler.js';

/** The node components that handle peer requests. */
export interface PeerService {
  /** Returns this node's current policy and membership epochs. */
  readonly epochs: () => Epochs;
  readonly replica: BatchReplica & {
    handle(message: PeerMessage, sink: ReplySink, token: number, from: string): void;
  };
  /** Returns this node's durable WAL position. */
  readonly position: () => number;
  readonly members: {
    readonly log: WalPosition;
    /** Whether this node is a voter. */
    readonly votes: boolean;
    linkUp(peer: string): void;
    linkDown(peer: string): void;
  };
  readonly background: {
    /** Called when a peer becomes both connected and a voter. */
    linkUp(peer: string): void;
    /** Called when this node and a voter begin to reach each other, or do so again after an interruption. */
    contactBegan(peer: string): void;
    /** Called when a peer's frame has a different policy or membership epoch. */
    otherEpoch(peer: string): void;
    answer(from: string, request: RepairRequest, done: (reply: RepairReply) => void): void;
  };
  readonly scans: { answer(message: RangeMessage, epochs: Epochs, done: (reply: RepairReply) => void): void };
  readonly users: UserListVersion;
  /** Executes a request that a peer has forwarded. */
  readonly execute: (request: Request, done: (reply: Reply) => void, from: string) => void;
}

function needsSameEpochs(frame: RequestFrame): boolean {
  return frame.kind !== 'repair' || frame.messages.some(({ kind }) => kind === 'range');
}

export function answerFrame(
  { replica, background, execute, epochs, members, scans }: PeerService,
  clock: Clock,
  from: string,
  frame: RequestFrame,
  respond: (frame: ReplyFrame) => void,
): void {
  const own = epochs();
  const isSame = frame.epochs.policy === own.policy && frame.epochs.config === own.config;
  const current = isSame && members.votes;
  if (!isSame && needsSameEpochs(frame)) background.otherEpoch(from);
  if (frame.kind === 'ownerWrite' || frame.kind === 'claim' || frame.kind === 'compare' || frame.kind === 'write')
    return handleBatch(replica, frame, from, current, respond);
  const answers = new ReplyBatcher(frame.id, frame.messages.length, respond, clock);
  if (frame.kind === 'repair') {
    const done =
      (index: number) =>
      (reply: RepairReply): void =>
        answers.onReply(index, from, { kind: 'repaired', reply });
    // Range reads go first, because the other messages can change the epochs that the frame is checked against.
    for (const [index, request] of frame.messages.entries())
      if (request.kind === 'range') scans.answer(request, frame.epochs, done(index));
    for (const [index, request] of frame.messages.entries())
      if (request.kind !== 'range') background.answer(from, request, done(index));
  } else if (frame.kind === 'forward')
    frame.messages.forEach((request, index) =>
      execute(request, (reply) => answers.onReply(index, from, { kind: 'forwarded', reply }), from),
    );
  else
    frame.messages.forEach((message, index) => {
      if (current) replica.handle(message, answers, index, from);
      else answers.onReply(index, from, { kind: 'refused', code: 'STALE_EPOCH' });
    });
}
