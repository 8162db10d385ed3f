/** Runs a NATS JetStream key-value bucket with three replicas for comparison. */
import type { LoadPackage, Peer } from './peer.js';
import { PeerServers } from './peer-servers.js';
import type { Store } from './store.js';

/** The parts of `@nats-io/transport-node` and `@nats-io/kv` that are used here. */
interface Connection {
  close(): Promise<void>;
}
interface Transport {
  readonly connect: (options: { servers: string[] }) => Promise<Connection>;
}
interface Bucket {
  put(key: string, value: Uint8Array): Promise<number>;
  get(key: string): Promise<{ readonly value: Uint8Array } | null>;
}
interface KeyValue {
  Kvm: new (connection: Connection) => { create(name: string, options: { replicas: number }): Promise<Bucket> };
}

export const nats: Peer = {
  name: 'NATS',
  program: 'nats-server',
  debianPackage: 'nats-server',
  clientPackages: { '@nats-io/transport-node': '3.4.0', '@nats-io/kv': '3.4.0' },
  promises: {
    put: 'written on two of three servers, synced to disk every two minutes',
    get: 'read from any replica, may be stale',
  },
  open,
};

async function open(load: LoadPackage): Promise<Store> {
  const servers = await PeerServers.start(nats.program, ({ name, folder, port, peerPort }, all) => [
    ...['--name', name, '--addr', '127.0.0.1', '--port', String(port), '--jetstream', '--store_dir', folder],
    ...['--cluster_name', 'bench', '--cluster', `nats://127.0.0.1:${peerPort}`],
    ...['--routes', all.map((other) => `nats://127.0.0.1:${other.peerPort}`).join(',')],
  ]);
  const { connect } = load('@nats-io/transport-node') as Transport;
  const { Kvm } = load('@nats-io/kv') as KeyValue;
  const addresses = servers.places.map(({ port }) => `127.0.0.1:${port}`);
  const connection = await servers.untilReady(() => connect({ servers: addresses }));
  const bucket = await servers.untilReady(() => new Kvm(connection).create('bench', { replicas: 3 }));
  return {
    servers: servers.processes,
    calls: {
      put: { start: (key, value) => bucket.put(key, value) },
      get: { start: (key) => bucket.get(key), foundBy: (result) => (result as { value: Uint8Array } | null)?.value },
    },
    [Symbol.asyncDispose]: async () => {
      await connection.close();
      await servers[Symbol.asyncDispose]();
    },
  };
}
