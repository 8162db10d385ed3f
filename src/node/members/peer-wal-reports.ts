/**
 * Tracks each peer's report on whether this node's write-ahead log (WAL) has lost entries, and which peers know this
 * node's voting status (docs/protocol.md rule 2).
 */
import type { Ring } from '../../core/placement/ring.js';
import type { MembershipContext } from './context.js';

interface PeerWalReportsDeps {
  readonly context: MembershipContext;
  readonly ring: Ring;
}

/** How long to wait for a peer to report whether this node has lost data (docs/protocol.md rule 2e). */
const REPORT_TIMEOUT_MS = 2_000;

export class PeerWalReports {
  readonly #deps: PeerWalReportsDeps;
  /** Each peer's latest report in this epoch: evidence that this node lost data, or '' if the peer has none. */
  readonly #reports = new Map<string, string>();
  /** Peers that know this node's current status. */
  readonly #informedPeers = new Set<string>();
  /**
   * When this node began waiting for peers to verify its WAL. A disconnect restarts the wait, so the disconnected peer
   * gets the full timeout.
   */
  #silentSinceMs = 0;

  constructor(deps: PeerWalReportsDeps) {
    this.#deps = deps;
  }

  /** Discards the peers' reports on this node's WAL, so that every peer is queried again. */
  begin(): void {
    this.#informedPeers.clear();
    this.#reports.clear();
    this.#restartReportTimeout();
  }

  /** Discards a disconnected peer's report on this node's WAL. */
  lost(peer: string): void {
    this.#informedPeers.delete(peer);
    this.#reports.delete(peer);
    this.#restartReportTimeout();
  }

  recordReport(
    peer: string,
    { lossEvidence, votes }: { readonly lossEvidence: string; readonly votes: boolean },
    isInformed: boolean,
  ): void {
    const { ring, context } = this.#deps;
    this.#reports.set(peer, lossEvidence);
    // A peer that starts voting announces that only to nodes on the hash ring. If this node has not joined the ring
    // yet, it must keep polling peers that do not vote.
    if (isInformed && (votes || ring.isMember(context.self.node))) this.#informedPeers.add(peer);
  }

  /** Marks all peers as needing an update, because this node's status changed. */
  statusChanged(): void {
    this.#informedPeers.clear();
  }

  /** Marks a peer as needing this node's voting status again. Returns false if the peer was already marked. */
  markUninformed(peer: string): boolean {
    return this.#informedPeers.delete(peer);
  }

  /** Whether the peer has the same membership configuration and knows this node's status. */
  knows(peer: string): boolean {
    return this.#informedPeers.has(peer);
  }

  /** Connected peers that do not know this node's current status yet. */
  get uninformed(): string[] {
    const { links } = this.#deps.context;
    return this.#peers.filter((peer) => !this.#informedPeers.has(peer) && links.isUp(peer));
  }

  get reporters(): string[] {
    return [...this.#reports.keys()];
  }

  get silent(): string[] {
    return this.#peers.filter((peer) => !this.#reports.has(peer));
  }

  /** Voting peers that have reported whether this node's WAL is intact. */
  get voters(): string[] {
    const { links } = this.#deps.context;
    return this.#peers.filter((peer) => this.#reports.has(peer) && links.isVoter(peer));
  }

  /** A peer's evidence that this node lost data, or undefined if none has been reported. */
  get lossEvidence(): string | undefined {
    return [...this.#reports.values()].find((word) => word !== '');
  }

  /** Whether some peer has yet to report on this node's WAL, and the timeout for reports has not passed. */
  get isWaiting(): boolean {
    return this.silent.length > 0 && this.#nowMs - this.#silentSinceMs < REPORT_TIMEOUT_MS;
  }

  get #peers(): string[] {
    const { ring, context } = this.#deps;
    return ring.othersThan(context.self.node);
  }

  get #nowMs(): number {
    return this.#deps.context.clock.monotonicMs();
  }

  #restartReportTimeout(): void {
    this.#silentSinceMs = this.#nowMs;
  }
}
