/** Picks peers round-robin, so that one unresponsive peer (with a hung disk, for example) cannot block progress. */
export class PeerRoundRobin {
  #taken = 0;

  next(peers: readonly string[]): string | undefined {
    this.#taken += 1;
    return peers[this.#taken % peers.length];
  }
}
