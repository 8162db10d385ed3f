/** A proxied connection: a client socket, an upstream socket, and one link for each direction. */
import { connect, type Socket } from 'node:net';
import type { HostPort } from '../../src/core/cluster-file/address.js';
import { Link } from './link.js';
import type { Direction, Toxic } from './toxics.js';

interface ConnectionOptions {
  /** Undefined if the upstream address is invalid or not loopback. */
  readonly upstream: HostPort | undefined;
  /** The proxy's toxics at this moment, in order. */
  readonly toxics: () => readonly Toxic[];
  /** Called once both sockets are closed. */
  readonly closed: () => void;
}

export class Connection {
  readonly #upstream: Socket;
  /** Undefined until the upstream socket has connected. */
  #links: Readonly<Record<Direction, Link>> | undefined;

  /** `client` must be paused, so that no data is read before the upstream socket connects. */
  constructor(
    private readonly client: Socket,
    { upstream, toxics, closed }: ConnectionOptions,
  ) {
    this.#upstream = connect({ host: '127.0.0.1', port: 0, ...upstream, allowHalfOpen: true });
    for (const socket of [client, this.#upstream]) {
      socket.setNoDelay(true);
      socket.on('error', () => undefined);
      socket.on('close', () => {
        // The links normally propagate a close to the other socket, but they may not exist yet.
        if (this.#links === undefined) this.close();
        if (client.destroyed && this.#upstream.destroyed) closed();
      });
    }
    this.#upstream.once('connect', () => {
      if (client.destroyed) this.close();
      else this.#start(toxics());
    });
  }

  /** Applies an added, updated or removed toxic to this connection. */
  change(toxic: Toxic, how: 'add' | 'update' | 'remove'): void {
    this.#links?.[toxic.direction][how](toxic);
  }

  /** Destroys both sockets immediately. */
  close(): void {
    this.client.destroy();
    this.#upstream.destroy();
  }

  #start(toxics: readonly Toxic[]): void {
    const resets = toxics.some(({ kind }) => kind.resets === true);
    const link = (direction: Direction, source: Socket, target: Socket): Link => {
      const own = toxics.filter((toxic) => toxic.direction === direction);
      // Close both directions, as Toxiproxy does, so that the opposite link also ends.
      return new Link(source, target, own, (socket) => (resets ? socket.resetAndDestroy() : socket.destroySoon()));
    };
    this.#links = {
      upstream: link('upstream', this.client, this.#upstream),
      downstream: link('downstream', this.#upstream, this.client),
    };
  }
}
