/** Tracks whether the cluster still accepts a client's token, for commands such as AUTH that send nothing to a node. */
import type { Client } from '../../client/client.js';

export class CredentialStatus {
  #isRevoked = false;

  /**
   * Nodes close the connections of a token that is no longer valid. One rejection is not enough while another node is
   * connected, because the rejecting node may not have heard of a new user yet.
   */
  constructor(client: Pick<Client, 'onEvent' | 'cluster'>) {
    let wasRejected = false;
    client.onEvent((event) => {
      if (event.kind === 'unauthenticated') wasRejected = true;
      else if (event.kind !== 'connection') return;
      else if (event.connected) wasRejected = false;
      this.#isRevoked = wasRejected && !client.cluster.nodes.some(({ connected }) => connected);
    });
  }

  get isRevoked(): boolean {
    return this.#isRevoked;
  }
}
