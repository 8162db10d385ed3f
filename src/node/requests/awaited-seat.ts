/**
 * A request whose key has no majority only because a seat is given up. Its node is about to vote again (PROTOCOL.md rule
 * 18f), and a caller that is refused would use its attempts up before that.
 */
import { majority } from '../../core/level.js';
import type { Reply } from '../../core/request.js';
import { hasSeat, SEATS_KEY } from '../../core/ring.js';
import type { Pending } from './pending.js';
import { reachesMajority, type Ticking, type Tools } from './tools.js';

/** Of the time that a request has; with the rest it is carried out, or its caller is told for certain that it was not. */
const WAITING_SHARE = 0.75;

export class AwaitedSeat implements Ticking {
  constructor(
    private readonly tools: Tools,
    private readonly pending: Pending,
    private readonly refusal: Reply,
  ) {}

  start(): void {
    if (this.#isWorthIt) this.tools.calls.begins(this);
    else this.pending.answer(this.refusal);
  }

  tick(nowMs: number): void {
    const { key, homes, startedMs, request } = this.pending;
    if (this.tools.ring.isAt(key, homes) && nowMs < startedMs + request.timeoutMs * WAITING_SHARE) return;
    this.tools.calls.ends(this);
    // A request that is refused begins anew where its key has other voters by then.
    this.pending.answer(this.refusal);
  }

  /** With that seat there is a majority, and enough members are there to give it back. */
  get #isWorthIt(): boolean {
    const { ring, links, self } = this.tools;
    const arc = ring.arcOf(this.pending.key);
    const there = ring.nodes.filter((node) => hasSeat(arc, node) && (node === self.node || links.reachable(node)));
    return there.length >= majority(arc.homes.length) && reachesMajority(this.tools, ring.homeReplicas(SEATS_KEY));
  }
}
