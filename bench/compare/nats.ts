/** Runs a NATS JetStream key-value bucket with three replicas for comparison. */
import type { LoadPackage, Peer } from './peer.js';
import { PeerServers } from './peer-servers.js';
import type { Store } from './store.js';

/** The parts of the `@nats-io` packages that are used here. */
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
interface JetStream {
  readonly jetstream: (connection: Connection) => {
    publish(subject: string, value: Uint8Array, options: { msgID: string }): Promise<unknown>;
  };
}
interface KeyValue {
  Kvm: new (connection: Connection) => { create(name: string, options: { replicas: number }): Promise<Bucket> };
}

export const nats: Peer = {
  name: 'NATS',
  client: 'nats.js',
  program: 'nats-server',
  debianPackage: 'nats-server',
  clientPackages: { '@nats-io/transport-node': '3.4.0', '@nats-io/kv': '3.4.0', '@nats-io/jetstream': '3.4.0' },
  guarantees: {
    put: 'written on two, synced every two minutes',
    putOnce: 'message ID, remembered for two minutes',
    get: 'from any replica',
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
  const addresses = servers.configs.map(({ port }) => `127.0.0.1:${port}`);
  const connection = await servers.untilReady(() => connect({ servers: addresses }));
  const bucket = await servers.untilReady(() => new Kvm(connection).create('bench', { replicas: 3 }));
  const stream = (load('@nats-io/jetstream') as JetStream).jetstream(connection);
  return {
    servers: servers.processes,
    put: (key, value) => bucket.put(key, value),
    // The key-value API has no message ID, so publish to the bucket's subject as its `put` does.
    putOnce: (key, value, msgID) => stream.publish(`$KV.bench.${key}`, value, { msgID }),
    get: { start: (key) => bucket.get(key), valueOf: (result) => (result as { value: Uint8Array } | null)?.value },
    [Symbol.asyncDispose]: async () => {
      await connection.close();
      await servers[Symbol.asyncDispose]();
    },
  };
}
