/**
 * Chooses the replicas that receive the first prepare for a new key. A majority is enough (docs/protocol.md rule 7a),
 * and every replica left out saves a message and a log write.
 */
import { CLOCK_BOUND_MS, PREPARE_FAN_OUT_AFTER_MS } from '../../core/defaults.js';
import { majority } from '../../core/level.js';
import type { Clock } from '../../ports/clock.js';
import type { PeerLinks } from '../peers/peer-links.js';

/** How long a choice is reused. */
const QUORUM_CACHE_TTL_MS = 100;
/** A peer counts as near if its round trip takes at most twice that of the nearest peer, plus this margin. */
const NEAR_MARGIN_MS = 10;

type Links = Pick<PeerLinks, 'ranking'> & { readonly clocks: Pick<PeerLinks['clocks'], 'measured'> };

export class PrepareQuorums {
  readonly #cachedQuorums = new Map<readonly string[], readonly string[]>();
  #cacheExpiresAtMs = 0;

  constructor(
    private readonly self: string,
    private readonly links: Links,
    private readonly clock: Pick<Clock, 'monotonicMs'>,
  ) {}

  /**
   * Returns this node and its nearest peers among `replicas`, or `replicas` itself if no majority is known to answer
   * promptly. A primary other than this node is left out if possible, so that this node becomes the key's owner (rule
   * 7c).
   */
  of(replicas: readonly string[]): readonly string[] {
    const nowMs = this.clock.monotonicMs();
    if (nowMs >= this.#cacheExpiresAtMs) {
      this.#cachedQuorums.clear();
      this.#cacheExpiresAtMs = nowMs + QUORUM_CACHE_TTL_MS;
    }
    let quorum = this.#cachedQuorums.get(replicas);
    if (quorum === undefined) this.#cachedQuorums.set(replicas, (quorum = this.#choose(replicas)));
    return quorum;
  }

  /** Notes that a replica, which may be this node, did not answer a prepare in time. */
  wasLate(replica: string): void {
    this.links.ranking.wasLate(replica);
    this.#cacheExpiresAtMs = 0;
  }

  #choose(replicas: readonly string[]): readonly string[] {
    const { self, links } = this;
    const size = majority(replicas.length);
    const responsive = replicas.filter((id) => links.ranking.syncsPromptly(id));
    if (size === replicas.length || !responsive.includes(self)) return replicas;
    const roundTripMs = (id: string): number => links.clocks.measured(id)?.roundTripMs ?? Infinity;
    const peers = responsive
      .filter((id) => id !== self)
      // A peer whose clock is too far behind would reject the ballot.
      .filter((id) => (links.clocks.measured(id)?.clockOffsetMs ?? 0) > -CLOCK_BOUND_MS)
      .filter((id) => roundTripMs(id) < PREPARE_FAN_OUT_AFTER_MS)
      .sort((a, b) => roundTripMs(a) - roundTripMs(b));
    if (peers.length < size - 1) return replicas;
    const nearMs = 2 * roundTripMs(peers[0]!) + NEAR_MARGIN_MS;
    const preferred = peers.filter((id) => id !== links.ranking.primary(replicas) && roundTripMs(id) <= nearMs);
    return [self, ...(preferred.length >= size - 1 ? preferred : peers).slice(0, size - 1)];
  }
}
