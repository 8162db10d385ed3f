/** Starts etcd for the slow node benchmark, with the client of bench/etcd-go/leader.go. */
import type { SpikeCounts } from '../../chaos/measure/spike.js';
import { ETCD_GO_PROGRAM, GoGenerator } from '../compare/etcd-go.js';
import { checkEtcdHealth, etcdArguments, urlOf } from '../compare/etcd.js';
import { PeerServers, type ServerConfig } from '../compare/peer-servers.js';
import { OPEN_LOOP } from '../load/compared-workloads.js';
import type { Measurement } from '../measure.js';
import { DEFAULT_CONCURRENCY, DEFAULT_VALUE_BYTES } from '../plan.js';
import { errorCounts } from '../text/number-format.js';
import { EtcdLinks } from './etcd-links.js';
import type { Defer, RunningStore, StoreSetup } from './store.js';

export type Role = 'follower' | 'leader';

/** The ratio of etcd's defaults. */
const HEARTBEATS_PER_ELECTION_TIMEOUT = 10;

interface EtcdSetup extends StoreSetup {
  /** The role of the faulty member. */
  readonly role: Role;
  readonly electionMs: number;
}

export async function startEtcd(setup: EtcdSetup, defer: Defer): Promise<RunningStore> {
  const { keys, role } = setup;
  const links = setup.hasProxies ? await EtcdLinks.open(defer) : undefined;
  const servers = await PeerServers.start(ETCD_GO_PROGRAM, (config, all) => serverArguments(config, all, setup, links));
  defer(() => servers[Symbol.asyncDispose]());
  const { configs } = servers;
  const endpoints = await links?.connect(configs);
  for (const config of configs) await servers.untilReady(() => checkEtcdHealth(config));
  const assignRole = (): Promise<void> => servers.untilReady(() => giveRole(configs, role));
  await assignRole();
  const generator = new GoGenerator(servers, endpoints);
  const load = { call: OPEN_LOOP, valueBytes: DEFAULT_VALUE_BYTES } as const;
  const preload = { ...load, call: 'append', concurrency: DEFAULT_CONCURRENCY, count: keys, data: { keys } } as const;
  await generator.ask({ ...load, clients: 1, followLeader: true });
  const { operations, errors } = await generator.ask<Measurement>(preload);
  if (operations < keys) throw new Error(`etcd did not store every key: ${errorCounts(errors).join(', ')}`);
  return {
    faultyPid: servers.processes[0]!.pid,
    assignRole,
    offer: (spike) => generator.ask<SpikeCounts>({ ...load, spike }),
    delayLinks: (toxic) => links!.delay(toxic),
  };
}

function serverArguments(
  config: ServerConfig,
  all: readonly ServerConfig[],
  { disk, electionMs }: EtcdSetup,
  links: EtcdLinks | undefined,
): string[] {
  const index = all.indexOf(config);
  const advertised = all.map((one, at) => ({ ...one, peerPort: links?.peerPorts[at] ?? one.peerPort }));
  const folder = index === 0 && disk !== undefined ? disk.mountPoint : config.folder;
  return [
    ...['server', ...etcdArguments({ ...config, folder }, advertised)],
    ...['--election-timeout', String(electionMs)],
    ...['--heartbeat-interval', String(Math.floor(electionMs / HEARTBEATS_PER_ELECTION_TIMEOUT))],
  ];
}

/** Transfers the leadership to or from the first member, unless that member has the role. */
async function giveRole(configs: readonly ServerConfig[], role: Role): Promise<void> {
  const statuses = await Promise.all(configs.map((config) => maintenance<Status>(config, 'status')));
  const current = statuses.findIndex(({ header, leader }) => header.member_id === leader);
  if (current === -1) throw new Error('etcd has no leader');
  if ((current === 0) === (role === 'leader')) return;
  const next = statuses[role === 'leader' ? 0 : 1]!;
  await maintenance(configs[current]!, 'transfer-leadership', { targetID: next.header.member_id });
}

interface Status {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
}

async function maintenance<Reply>({ port }: ServerConfig, method: string, request = {}): Promise<Reply> {
  const options = { method: 'POST', body: JSON.stringify(request), signal: AbortSignal.timeout(5_000) };
  const response = await fetch(`${urlOf(port)}/v3/maintenance/${method}`, options);
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as Reply;
}
