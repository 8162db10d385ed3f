/** Runs a three-member etcd cluster for comparison. */
import type { LoadPackage, Peer } from './peer.js';
import { PeerServers, type ServerConfig } from './peer-servers.js';
import type { Store } from './store.js';

/** The parts of `etcd3` that are used here. */
interface Client {
  put(key: string): { value(value: Uint8Array): { exec(): Promise<unknown> } };
  /** Reads are linearizable by default. */
  get(key: string): { buffer(): Promise<Buffer | null> };
  close(): void;
}

export const etcd: Peer = {
  name: 'etcd',
  program: 'etcd',
  debianPackage: 'etcd-server',
  clientPackages: { etcd3: '1.1.2' },
  promises: { put: 'synced to disk on two of three servers', get: 'linearizable' },
  open,
};

const urlOf = (port: number): string => `http://127.0.0.1:${port}`;

async function open(load: LoadPackage): Promise<Store> {
  const memberOf = ({ name, peerPort }: ServerConfig): string => `${name}=${urlOf(peerPort)}`;
  const servers = await PeerServers.start(etcd.program, ({ name, folder, port, peerPort }, all) => [
    ...['--name', name, '--data-dir', `${folder}/data`],
    ...['--listen-client-urls', urlOf(port), '--advertise-client-urls', urlOf(port)],
    ...['--listen-peer-urls', urlOf(peerPort), '--initial-advertise-peer-urls', urlOf(peerPort)],
    ...['--initial-cluster', all.map(memberOf).join(','), '--initial-cluster-state', 'new'],
  ]);
  const { Etcd3 } = load('etcd3') as { Etcd3: new (options: { hosts: string[] }) => Client };
  const client = new Etcd3({ hosts: servers.places.map(({ port }) => urlOf(port)) });
  await servers.untilReady(() => client.put('ready').value(new Uint8Array(1)).exec());
  return {
    servers: servers.processes,
    calls: {
      put: { start: (key, value) => client.put(key).value(value).exec() },
      get: { start: (key) => client.get(key).buffer(), foundBy: (result) => result as Buffer | null },
    },
    [Symbol.asyncDispose]: async () => {
      client.close();
      await servers[Symbol.asyncDispose]();
    },
  };
}
