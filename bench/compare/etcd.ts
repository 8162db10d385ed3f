/** Runs the installed etcd with a Node.js client, for machines on which Go cannot build etcd-go. */
import type { LoadPackage, Peer } from './peer.js';
import { PeerServers, type ServerConfig } from './peer-servers.js';
import type { Store } from './store.js';

/** The parts of `etcd3` that are used here. */
interface Put {
  exec(): Promise<{ readonly header: { readonly revision: string } }>;
}
interface Get {
  serializable(isSerializable: boolean): Get;
  buffer(): Promise<Buffer | null>;
}
interface GetAll {
  inRange(range: { start: string; end: string }): GetAll;
  limit(count: number): GetAll;
  exec(): Promise<{ readonly kvs: readonly { readonly value: Buffer }[] }>;
}
interface Client {
  put(key: string): { value(value: Uint8Array | string): Put };
  /** Reads are linearizable by default. */
  get(key: string): Get;
  getAll(): GetAll;
  if(key: string, column: 'Create' | 'Mod', comparison: '==' | '>', value: number): Transaction;
  close(): void;
}
type Transaction = Record<'then', (...puts: Put[]) => { commit(): Promise<{ readonly succeeded: boolean }> }>;

export const etcd: Peer = {
  name: 'etcd',
  client: 'etcd3',
  program: 'etcd',
  debianPackage: 'etcd-server',
  clientPackages: { etcd3: '1.1.2' },
  guarantees: {
    put: 'synced on two',
    putOnce: 'transaction with a marker key',
    putBoth: 'strictly serializable',
    putIfUnchanged: 'strictly serializable',
    get: 'serializable, from any member',
    getLinearizable: 'linearizable',
    page: 'linearizable snapshot of each page',
  },
  open,
};

const valueOf = (result: unknown): Buffer | null => result as Buffer | null;
export const urlOf = (port: number): string => `http://127.0.0.1:${port}`;

/** The default quota of 2 GiB is too small for large values and many keys. */
const QUOTA_BYTES = 32 * 2 ** 30;

/** The peer ports in `all` are the advertised ones, which can belong to proxies. */
export function etcdArguments({ name, folder, port, peerPort }: ServerConfig, all: readonly ServerConfig[]): string[] {
  const advertised = all.find((one) => one.name === name)!;
  const memberOf = ({ name, peerPort }: ServerConfig): string => `${name}=${urlOf(peerPort)}`;
  return [
    ...['--name', name, '--data-dir', `${folder}/data`, '--quota-backend-bytes', String(QUOTA_BYTES)],
    ...['--listen-client-urls', urlOf(port), '--advertise-client-urls', urlOf(port)],
    ...['--listen-peer-urls', urlOf(peerPort), '--initial-advertise-peer-urls', urlOf(advertised.peerPort)],
    ...['--initial-cluster', all.map(memberOf).join(','), '--initial-cluster-state', 'new'],
  ];
}

export async function checkEtcdHealth({ port }: ServerConfig): Promise<void> {
  const response = await fetch(`${urlOf(port)}/health`, { signal: AbortSignal.timeout(5_000) });
  if (!response.ok) throw new Error(await response.text());
}

async function open(load: LoadPackage): Promise<Store> {
  const servers = await PeerServers.start(etcd.program, etcdArguments);
  const { Etcd3 } = load('etcd3') as { Etcd3: new (options: { hosts: string[] }) => Client };
  const client = new Etcd3({ hosts: servers.configs.map(({ port }) => urlOf(port)) });
  await servers.untilReady(() => client.put('ready').value(new Uint8Array(1)).exec());
  return {
    get servers(): Store['servers'] {
      return servers.processes;
    },
    restart: () => servers.restart(checkEtcdHealth),
    put: (key, value) => client.put(key).value(value).exec(),
    putOnce: (key, value, id) =>
      client.if(id, 'Create', '==', 0).then(client.put(id).value('1'), client.put(key).value(value)).commit(),
    putBoth: (first, second, value) =>
      client.if(first, 'Create', '>', 0).then(client.put(first).value(value), client.put(second).value(value)).commit(),
    putIfUnchanged: async (checked) => {
      const revision = Number((await client.put(checked).value('1').exec()).header.revision);
      return async (key, value) => {
        const { succeeded } = await client
          .if(checked, 'Mod', '==', revision)
          .then(client.put(key).value(value))
          .commit();
        if (!succeeded) throw new Error('the checked key has changed');
      };
    },
    get: { start: (key) => client.get(key).serializable(true).buffer(), valueOf },
    getLinearizable: { start: (key) => client.get(key).buffer(), valueOf },
    page: async ({ from, to }, limit) => {
      const { kvs } = await client.getAll().inRange({ start: from, end: to }).limit(limit).exec();
      return kvs.map(({ value }) => value);
    },
    [Symbol.asyncDispose]: async () => {
      client.close();
      await servers[Symbol.asyncDispose]();
    },
  };
}
