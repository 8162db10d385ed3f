/** Picks peers round-robin, so that one unresponsive peer (with a hung disk, for example) cannot block progress. */
export class PeerRoundRobin {
  #pickCount = 0;

  next(peers: readonly string[]): string | undefined {
    this.#pickCount += 1;
    return peers[this.#pickCount % peers.length];
  }
}
