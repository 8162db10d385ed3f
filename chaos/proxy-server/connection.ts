/** A proxied connection: a client socket, an upstream socket, and one link for each direction. */
import { connect, type Socket } from 'node:net';
import type { HostPort } from '../../src/core/cluster-file/address.js';
import { Link } from './link.js';
import type { Direction, Toxic } from './toxics.js';

interface ConnectionOptions {
  /** The address to forward to; undefined if the configured address is invalid or not loopback. */
  readonly upstream: HostPort | undefined;
  /** Returns the proxy's current faults (toxics), in the order in which they apply. */
  readonly toxics: () => readonly Toxic[];
  /** Called once both sockets are closed. */
  readonly closed: () => void;
}

export class Connection {
  readonly #upstream: Socket;
  /** The data forwarder for each direction; undefined until the upstream socket has connected. */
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
        // Until forwarding has started, nothing else would close the other socket, so close both here.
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
      // When one direction ends, close the whole socket rather than half of it, as Toxiproxy does.
      return new Link(source, target, own, (socket) => (resets ? socket.resetAndDestroy() : socket.destroySoon()));
    };
    this.#links = {
      upstream: link('upstream', this.client, this.#upstream),
      downstream: link('downstream', this.#upstream, this.client),
    };
  }
}
