/** Three real nodes and the real SDK, on the simulator's clock and network and on real LevelDB stores. */
import { join } from 'node:path';
import { metadataCodec } from '../../src/adapters/disk/metadata-codec.js';
import { recordCodec } from '../../src/adapters/disk/record-codec.js';
import { replicationCodec } from '../../src/adapters/wire/replication-codec.js';
import { readNodeMetadata } from '../../src/bin/node-process/node-store.js';
import type { Client } from '../../src/client/client.js';
import { INITIAL_MEMBERSHIP_CONFIG, initialConfigOf } from '../../src/core/members/membership-config.js';
import { openWalStore } from '../../src/node/log/wal-recovery.js';
import type { WalStore } from '../../src/node/log/wal-store.js';
import { Node } from '../../src/node/node.js';
import { createFrameReplay } from '../../src/node/replica/owner-path.js';
import type { Clock } from '../../src/ports/clock.js';
import type { Log } from '../../src/ports/log.js';
import type { Hello, PipeTransport } from '../../src/ports/pipe.js';
import type { Random } from '../../src/ports/random.js';
import type { Segment } from '../../src/ports/wal-disk.js';
import { createFixture, opening } from '../client/client-fixture.js';
import { addressesOf } from '../node/test-cluster.js';
import { clockOf, MachineClock } from '../sim/cluster/sim-clock.js';
import type { SimNetwork } from '../sim/cluster/sim-network.js';
import { Prng } from '../sim/plan/prng.js';
import { countedPeerNetwork, CountedPipe } from './counted-network.js';
import { countedLog, openCountedStore } from './counted-storage.js';
import type { Counts } from './counts.js';
import type { EventLoop } from './event-loop.js';

const NODES = ['n1', 'n2', 'n3'];
export const CLUSTER = { nodes: NODES, replicas: 3, policy: 'PC/EC', addresses: addressesOf(NODES) } as const;
/** The default of a machine with 4 GiB. */
const CACHE_BYTES = 256 * 1024 * 1024;

const ignore = (): void => undefined;
const SILENT: Log = { debug: ignore, info: ignore, warn: ignore, error: ignore };

function fail(cause?: unknown): never {
  throw new Error('a node has stopped', { cause });
}

interface RunningNode {
  readonly node: Node;
  readonly store: WalStore;
  readonly hello: () => Hello;
}

export class CountedCluster {
  readonly #network: SimNetwork;
  readonly #segments = new Map(NODES.map((name): [string, Segment[]] => [name, []]));
  readonly #running = new Map<string, RunningNode>();
  #host = { dead: false, paused: false, keep: ignore };
  #starts = 0;

  constructor(
    private readonly folder: string,
    private readonly loop: EventLoop,
    private readonly counts: Counts,
  ) {
    this.#network = countedPeerNetwork(loop.scheduler, counts);
  }

  /** Starts the nodes on the data that they have, and returns a new client. */
  async start(): Promise<Client> {
    this.#starts += 1;
    this.#host = { ...this.#host, dead: false };
    const clock = clockOf(new MachineClock(this.loop.scheduler, 0), this.#host);
    for (const name of NODES) this.#running.set(name, await this.#startNode(name, clock));
    while (![...this.#running.values()].every(({ node }) => node.ready())) await this.loop.sleep(1_000);
    const transport: PipeTransport = {
      open: (address, _client, events) =>
        new CountedPipe({ ...this.#running.get(address.split(':')[0]!)!, events, clock, counts: this.counts }),
    };
    const random = new Prng(this.#starts, 'client');
    return opening({ ...createFixture(), deps: { transport, clock } }, [{ address: 'n1:7401' }], {}, random);
  }

  /** Stops the nodes gracefully, and abandons the client. */
  async stop(): Promise<void> {
    await Promise.all([...this.#running.values()].map(({ node, store }) => node.stop().then(() => store.close())));
    this.#host.dead = true;
    for (const name of NODES) this.#network.detach(name);
  }

  async #openStore(name: string, clock: Clock, random: Random): Promise<WalStore> {
    const store = await openCountedStore(join(this.folder, name), this.loop, this.counts);
    const disk = countedLog(this.#segments.get(name)!, this.loop, this.counts);
    const frames = createFrameReplay(replicationCodec);
    return new Promise((resolve, reject) =>
      openWalStore({ store, disk, clock, random, frames, codec: recordCodec, log: SILENT, onFatal: fail }, (opened) =>
        opened instanceof Error ? reject(opened) : resolve(opened),
      ),
    );
  }

  async #startNode(name: string, clock: Clock): Promise<RunningNode> {
    const random = new Prng(this.#starts, name);
    const self = { node: name, incarnation: random.hex64() };
    const store = await this.#openStore(name, clock, random);
    const memory = await readNodeMetadata(store, CLUSTER.policy);
    const isNew = memory.membershipConfig === INITIAL_MEMBERSHIP_CONFIG;
    const peers = new Set(NODES.filter((id) => id !== name));
    const node = new Node({
      self,
      cluster: CLUSTER,
      clock,
      random,
      store,
      transport: this.#network.attach({ host: this.#host, process: self, epoch: () => 0, receiver: undefined, peers }),
      log: SILENT,
      cacheBytesMax: CACHE_BYTES,
      counterfactualShare: 0,
      metadataCodec,
      ownerWriteCodec: replicationCodec,
      recordCodec,
      memory: isNew ? { ...memory, membershipConfig: initialConfigOf(CLUSTER) } : memory,
      isWalIntact: store.isIntact,
      onFatal: fail,
      onRemoved: fail,
      onDataLoss: fail,
    });
    node.start();
    const hello = (): Hello => ({
      ...node.layout,
      cluster: 'costs',
      process: self,
      policy: CLUSTER.policy,
      policyEpoch: node.epochs.policy,
      nodes: NODES.map((id) => ({ id, address: `${id}:7401` })),
      membersEpoch: node.epochs.config,
      clock: node.now(),
    });
    return { node, store, hello };
  }
}
