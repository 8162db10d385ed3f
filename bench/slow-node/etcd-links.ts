/**
 * Passes etcd's links through the chaos harness's proxy server. A member advertises one address to all its peers, so a
 * router at that address identifies the sender of each connection. Connections of the first member go on through a
 * proxy. For the others the router is the only hop, so that healthy links have one hop in both stores.
 */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { CLIENTS } from '../../chaos/link-endpoints.js';
import { ClusterProxies, type ListedProxy, type NewToxic } from '../../chaos/toxiproxy/cluster-proxies.js';
import { startEmbedded } from '../../chaos/toxiproxy/toxiproxy-process.js';
import { killAndWait } from '../../cluster/processes/signals.js';
import { listen } from '../../src/edge/http-server.js';
import { urlOf } from '../compare/etcd.js';
import type { ServerConfig } from '../compare/peer-servers.js';
import type { Defer } from './store.js';

const HOST = '127.0.0.1';
const MEMBERS = 3;
const PEERS = 'peers';

/** Returns the advertised port of the member that sent a Raft request, or undefined for another request. */
export function senderPortOf(requestHead: string): number | undefined {
  const port = /^x-peerurls: http:\/\/[^:]+:(\d+)/im.exec(requestHead)?.[1];
  return port === undefined ? undefined : Number(port);
}

export class EtcdLinks {
  /** The ports of the routers, which the members advertise to their peers. */
  readonly peerPorts: number[] = [];
  #configs: readonly ServerConfig[] = [];
  #proxies: readonly ListedProxy[] = [];

  private constructor(private readonly server: ClusterProxies) {}

  static async open(defer: Defer): Promise<EtcdLinks> {
    const proxyServer = await startEmbedded({ withParent: true, logFile: '' });
    defer(() => killAndWait(proxyServer));
    const links = new EtcdLinks(new ClusterProxies(proxyServer.url, 'etcd'));
    for (let index = 0; index < MEMBERS; index += 1) {
      const router = createServer({ noDelay: true }, (socket) => links.#route(socket, index));
      links.peerPorts.push(await listen(router, 0, HOST));
      defer(() => once(router.close(), 'close'));
    }
    return links;
  }

  /** Creates the proxies, and returns the endpoints for clients. Until then, the routers close every connection. */
  async connect(configs: readonly ServerConfig[]): Promise<string[]> {
    const paths = configs.flatMap(({ name, port, peerPort }, index) => [
      { from: CLIENTS, to: name, upstream: `${HOST}:${port}` },
      { from: index === 0 ? PEERS : configs[0]!.name, to: name, upstream: `${HOST}:${peerPort}` },
    ]);
    await this.server.create(paths.map((path) => ({ ...path, listen: `${HOST}:0` })));
    this.#proxies = await this.server.list();
    this.#configs = configs;
    return configs.map(({ name }) => urlOf(this.#portOf(CLIENTS, name)));
  }

  /** Applies the toxic to all that the first member sends: its requests and its replies. */
  delay(toxic: NewToxic): Promise<unknown> {
    const { name } = this.#configs[0]!;
    const own = this.#proxies.filter(({ from, to }) => from === name || to === name);
    return Promise.all(
      own.map((proxy) =>
        this.server.addToxic(proxy, { ...toxic, label: 'slow', stream: proxy.to === name ? 'downstream' : 'upstream' }),
      ),
    );
  }

  #route(socket: Socket, index: number): void {
    socket.on('error', () => undefined);
    const [first, receiver] = [this.#configs[0], this.#configs[index]];
    if (first === undefined || receiver === undefined) return void socket.destroy();
    // Go sends the head of a request in one write.
    socket.once('data', (head: Buffer) => {
      const isFromFirst = senderPortOf(head.toString('latin1')) === this.peerPorts[0];
      const proxied = receiver === first ? PEERS : isFromFirst ? first.name : undefined;
      const port = proxied === undefined ? receiver.peerPort : this.#portOf(proxied, receiver.name);
      const upstream = connect({ host: HOST, port, noDelay: true });
      upstream.on('error', () => undefined).on('close', () => socket.destroy());
      socket.on('close', () => upstream.destroy());
      upstream.write(head);
      socket.pipe(upstream).pipe(socket);
    });
  }

  #portOf(from: string, to: string): number {
    const { listen: address } = this.#proxies.find((proxy) => proxy.from === from && proxy.to === to)!;
    return Number(address.split(':').at(-1));
  }
}
