/** Formats the events of a run as a readable transcript. */
import type { PeerReply } from '../../../src/core/register/peer-message.js';
import type { Reply } from '../../../src/core/requests/request.js';
import type { State } from '../../../src/core/register/state.js';
import { formatVersion } from '../../../src/core/register/version.js';
import type { Heartbeat, ReplyFrame, RequestFrame } from '../../../src/ports/peers.js';
import type { Observer } from './observer.js';
import { isNoBallot, type Ballot } from '../../../src/core/register/ballot.js';

/** Wraps an observer so that events are also written to the transcript. */
export function traced(observer: Observer, trace: (line: string) => void): Observer {
  return {
    synced: (node, key, before, after, floors) => {
      observer.synced(node, key, before, after, floors);
      if (after === null) {
        trace(`  ${node} disk: ${key} purged, floor ${formatBallot(floors.after)}`);
        return;
      }
      const promised = before?.promised !== after.promised && after.promised !== after.accepted;
      const what = promised ? `promised ${formatBallot(after.promised)}, ` : '';
      trace(`  ${node} disk: ${key} ${what}accepted ${formatBallot(after.accepted)}${describeState(after.state)}`);
    },
    forgot: (node) => {
      observer.forgot(node);
    },
    requested: (from, to, frame) => {
      for (const line of describeRequest(frame)) trace(`  ${from}>${to} ${line}`);
      observer.requested(from, to, frame);
    },
    replied: (from, to, request, frame, epoch) => {
      for (const line of describeReplies(request, frame)) trace(`  ${from}>${to} ${line}`);
      observer.replied(from, to, request, frame, epoch);
    },
    answered: (node, request, reply) => {
      observer.answered(node, request, reply);
    },
    policyStateChanged: (node, policyState) => {
      trace(
        `  ${node} uses ${policyState.policy}, epoch ${policyState.epoch}${policyState.settled ? '' : ', not settled'}`,
      );
      observer.policyStateChanged(node, policyState);
    },
  };
}

function describeRequest(frame: RequestFrame | Heartbeat): string[] {
  switch (frame.kind) {
    case 'heartbeat':
      return [];
    case 'prepare':
      return frame.messages.map(({ key, ballot }) => `prepare ${key} ${formatBallot(ballot)}`);
    case 'claim':
    case 'accept':
      return frame.messages.map(
        ({ key, ballot, state }) => `accept ${key} ${formatBallot(ballot)}${describeState(state)}`,
      );
    case 'ownerWrite':
      return frame.messages.map(({ key, parent, operation }) => {
        return `ownerWrite ${key} ${formatBallot(parent)} by ${formatBallot(operation.id)}`;
      });
    case 'write':
      return frame.messages.map(({ key, operation }) => `write ${key} ${formatBallot(operation.id)}`);
    case 'compare':
    case 'read':
      return frame.messages.map(({ key, known }) => `${frame.kind} ${key} known ${formatBallot(known)}`);
    case 'forward':
    case 'repair':
      return frame.messages.map(
        (request) => `${frame.kind} ${request.kind}${'key' in request ? ` ${request.key}` : ''}`,
      );
  }
}

function describeReplies(request: RequestFrame | Heartbeat, frame: ReplyFrame): string[] {
  if (request.kind === 'heartbeat' || frame.kind === 'heartbeat' || request.kind === 'forward') return [];
  if (request.kind === 'repair') return frame.kind === 'repaired' ? frame.replies.map(({ kind }) => kind) : [];
  if (frame.kind === 'agreed') return [`agreed except for ${describeKeys(request.messages, frame.exceptions)}`];
  if (frame.kind === 'uniform') {
    const messages = frame.indexes === null ? request.messages : frame.indexes.map((index) => request.messages[index]!);
    return messages.map((message) => `${frame.reply} ${message.key}`);
  }
  if (frame.kind !== 'replies') return [];
  return frame.replies.map((reply, at) => `${describePeerReply(reply)} (${request.messages[frame.indexes[at]!]!.key})`);
}

function describeKeys(messages: readonly { readonly key: string }[], indexes: readonly number[]): string {
  return indexes.length === 0 ? 'nothing' : indexes.map((index) => messages[index]!.key).join(', ');
}

function describePeerReply(reply: PeerReply): string {
  switch (reply.kind) {
    case 'promised':
      return `promised; accepted ${formatBallot(reply.accepted)}${describeState(reply.state)}`;
    case 'found':
      return `found ${formatBallot(reply.accepted)}${describeState(reply.state)}`;
    case 'nack':
      return `nack: promised ${formatBallot(reply.promised)}, accepted ${formatBallot(reply.accepted)}`;
    case 'refused':
      return `refused ${reply.code}`;
    case 'alarm':
      return `ALARM ${reply.reason}`;
    default:
      return reply.kind;
  }
}

function describeState(state: State | null): string {
  if (state === null) return '';
  const value = state.value === null ? 'absent' : Buffer.from(state.value).toString('utf8');
  const flags = `${state.lww ? ' lww' : ''}${state.blind ? ' blind' : ''}`;
  const owner = state.owner === null ? '' : ` owner ${state.owner.node}/${state.owner.incarnation.slice(0, 4)}`;
  return ` = ${value}${flags}${owner} window ${state.window.size}`;
}

export function describeReply(reply: Reply): string {
  switch (reply.kind) {
    case 'value':
      return `${reply.value === null ? 'absent' : JSON.stringify(Buffer.from(reply.value).toString())} ${formatVersion(reply.version)} ${reply.receipt.guarantee}`;
    case 'mutated':
      return `ok ${formatVersion(reply.version)} ${reply.receipt.guarantee}${reply.receipt.replayed ? ' replayed' : ''}`;
    case 'error':
      return `${reply.error.code}${reply.error.definite ? '' : ' (unknown)'}`;
    case 'keys':
    case 'page':
    case 'snapshot':
      return reply.kind;
  }
}

/** Formats a ballot as in `1700000000000000+2@n1/9f3a`. */
export function formatBallot(ballot: Ballot): string {
  if (isNoBallot(ballot)) return 'none';
  return `${ballot.time}${ballot.sub > 0 ? `+${ballot.sub}` : ''}@${ballot.node}/${ballot.incarnation.slice(0, 4)}`;
}
