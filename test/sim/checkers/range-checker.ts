/** Checks the replicas' replies to range reads (docs/protocol.md rule 22), and counts the cases that they cover. */
import { compareBallots, type Ballot } from '../../../src/core/register/ballot.js';
import type { RangeMessage, RangeReply } from '../../../src/core/scan/range-rows.js';
import type { ReplyFrame, RequestFrame } from '../../../src/ports/peers.js';
import { formatBallot } from './transcript.js';
import { Violation } from './violation.js';

/** How often peers gave each kind of reply. The `span` counts are answers to checks of a deleted span. */
export interface RangeCounts {
  rows: number;
  digests: number;
  declined: number;
  spanConfirmed: number;
  spanHadCreation: number;
  spanAfterRestart: number;
  spanAfterOverflow: number;
}

export class RangeChecker {
  readonly counts: RangeCounts = {
    rows: 0,
    digests: 0,
    declined: 0,
    spanConfirmed: 0,
    spanHadCreation: 0,
    spanAfterRestart: 0,
    spanAfterOverflow: 0,
  };

  /** @param durableOf - Returns the highest ballot that a node's disk has accepted for a key. */
  constructor(private readonly durableOf: (node: string, key: string) => Ballot) {}

  /** `epoch` is the node's policy epoch when the request arrived. */
  replied(node: string, request: Extract<RequestFrame, { kind: 'repair' }>, frame: ReplyFrame, epoch: number): void {
    if (frame.kind !== 'repaired') return;
    frame.replies.forEach((reply, at) => {
      const message = request.messages[frame.indexes[at]!]!;
      if (message.kind !== 'range') return;
      if (reply.kind !== 'rows') return void (this.counts.declined += 1);
      if (request.epochs.policy !== epoch) {
        const what = `${node}, at epoch ${epoch}, answers a range read of epoch ${request.epochs.policy}`;
        throw new Violation('frames from another epoch are rejected', what);
      }
      this.#checkDurable(node, reply);
      this.#count(message, reply);
    });
  }

  #checkDurable(node: string, { rows }: RangeReply): void {
    for (const { key, accepted } of rows) {
      const held = this.durableOf(node, key);
      if (compareBallots(held, accepted) >= 0) continue;
      const what = `${node} lists ${key} at ${formatBallot(accepted)}, but its disk has ${formatBallot(held)}`;
      throw new Violation('replies reveal only durable state', what);
    }
  }

  #count({ check }: RangeMessage, { digest, isChecked, created, mark }: RangeReply): void {
    this.counts[digest === null ? 'rows' : 'digests'] += 1;
    if (check === null) return;
    if (isChecked) this.counts[created === null ? 'spanConfirmed' : 'spanHadCreation'] += 1;
    else this.counts[check.since.incarnation === mark.incarnation ? 'spanAfterOverflow' : 'spanAfterRestart'] += 1;
  }
}
