import type { MemberAddress } from '../core/members/requested-membership.js';

/** Tells a node's links where its peers listen. `stored` is a peer's entry in the membership configuration. */
export interface PeerAddresses {
  /** This node's addresses, which it announces to each peer that it connects to. */
  readonly own: MemberAddress;
  /** Returns the addresses to dial for a peer, the most likely one first. */
  candidates(peer: string, stored: MemberAddress): readonly string[];
  /** Records the addresses that an authenticated peer has announced. */
  announced(peer: string, at: MemberAddress): void;
  /** Records that the peer answers at this candidate. */
  reached(peer: string, stored: MemberAddress, address: string): void;
}
