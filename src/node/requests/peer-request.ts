/**
 * Single requests to a peer. The callback runs exactly once, with the reply or with undefined after a timeout. The
 * timeout restarts while a slow link makes progress, because a repeated request would queue behind the first one.
 */
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import type { PeerMessage } from '../../core/register/peer-message.js';
import type { RepairReply, RepairRequest } from '../../core/repair/repair-message.js';
import type { PeerAnswer, ReplySink } from '../peers/pending-replies.js';
import type { CoordinatorContext } from './coordinator-context.js';

type RequestDeps = Pick<CoordinatorContext, 'links' | 'clock'>;
type ReplyOf<K extends RepairReply['kind']> = Extract<RepairReply, { readonly kind: K }>;

/** Ends the wait for a reply that never comes, on a link that other transfers keep busy. */
const WAIT_MAX_MS = 15 * 60_000;

/** Sends a Paxos prepare, a Paxos accept or a read for one key to one replica. */
export function requestFromReplica(
  { links, clock }: RequestDeps,
  peer: string,
  message: PeerMessage,
  use: (reply: PeerAnswer | undefined) => void,
): void {
  links.request([peer], message, createSingleReplySink({ links, clock }, peer, use), 0);
}

/** Sends a background request. Any reply that is not of the expected `kind` is reported as undefined. */
export function requestFromPeer<K extends RepairReply['kind']>(
  { links, clock }: RequestDeps,
  peer: string,
  request: RepairRequest,
  kind: K,
  use: (reply: ReplyOf<K> | undefined) => void,
): void {
  const sink = createSingleReplySink({ links, clock }, peer, (answer) => {
    const reply = answer?.kind === 'repaired' ? answer.reply : undefined;
    use(reply?.kind === kind ? (reply as ReplyOf<K>) : undefined);
  });
  links.repair(peer, request, sink);
}

function createSingleReplySink(
  { links, clock }: RequestDeps,
  peer: string,
  use: (reply: PeerAnswer | undefined) => void,
): ReplySink {
  let isAnswered = false;
  const answer = (reply: PeerAnswer | undefined): void => {
    if (isAnswered) return;
    isAnswered = true;
    timer.cancel();
    use(reply);
  };
  const sentMs = clock.monotonicMs();
  const expire = (): void => {
    const extensionMs = clock.monotonicMs() - sentMs < WAIT_MAX_MS ? links.extensionMs(peer, sentMs) : 0;
    if (extensionMs > 0) timer = clock.setTimer(extensionMs, expire);
    else answer(undefined);
  };
  let timer = clock.setTimer(TOTAL_TIMEOUT_MS, expire);
  return {
    isWaiting: () => !isAnswered,
    onReply: (_token, _from, reply) => {
      answer(reply);
    },
  };
}
