/** Runs the real SDK, with change streams, against simulated nodes on simulated time. */
import { setImmediate } from 'node:timers/promises';
import { hmacCursorSigner } from '../../../src/adapters/system/cursor-signing.js';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import type { ClientOptions } from '../../../src/client/calls/options.js';
import { settingsOf } from '../../../src/client/calls/settings.js';
import { Client } from '../../../src/client/client.js';
import type { Reply } from '../../../src/core/requests/request.js';
import type { ChangeTransport } from '../../../src/ports/changes.js';
import type { Hello, PipeTransport } from '../../../src/ports/pipe.js';
import type { Policy } from '../../../src/core/policy.js';
import { ClientMachine } from '../cluster/client-machine.js';
import type { Host } from '../cluster/scheduler.js';
import { SimCluster } from '../cluster/sim-cluster.js';
import type { SimNode } from '../cluster/sim-node.js';
import { Prng } from '../plan/prng.js';
import { planOfScenario } from '../scenarios/scenario-plan.js';
import { NULL_OBSERVER } from '../checkers/observer.js';

export const NODES = ['n1', 'n2', 'n3'];
const STEP_MS = 20;
const WAIT_MS = 60_000;

interface Link {
  readonly node: SimNode;
  readonly isBroken: () => boolean;
  /** Runs `arrive` after the network delay and any pause of the receiver, unless the link is gone by then. */
  readonly send: (arrive: () => void, to?: Host) => void;
  readonly close: () => void;
}

export class WatchedCluster {
  readonly sim: SimCluster;
  readonly random: Prng;
  /** The warnings of all clients, including repetitions. */
  readonly warnings: string[] = [];
  /** Wraps the change transport of the clients that connect from now on. */
  wrapChanges = (transport: ChangeTransport): ChangeTransport => transport;
  /** The codec of the clients that connect from now on. */
  codec = new MsgpackValueCodec();
  /** Whether clients take the nodes for the Cassandra back end, and so list and read the keys of a scan themselves. */
  isExternal = false;
  /** Returns true if the reply is to be lost. */
  losesReply = (_reply: Reply): boolean => false;
  readonly #links = new Set<Link>();

  constructor(
    seed: number,
    readonly policy: Policy = 'PC/EC',
  ) {
    this.random = new Prng(seed, 'watch');
    this.sim = new SimCluster({ ...planOfScenario(policy, NODES, 3), seed, graceMs: 4 * 3_600_000 }, NULL_OBSERVER);
    this.heal();
    this.sim.run(WAIT_MS, () => this.sim.allReachEachOther());
  }

  /**
   * @param blocked - nodes that this client cannot reach; the caller may change the set later
   * @param machine - the client's machine, or the error of its wall clock in milliseconds
   */
  connect(
    blocked: ReadonlySet<string> = new Set(),
    options: ClientOptions = {},
    seed = 'n1',
    machine: ClientMachine | number = 0,
  ): Promise<Client> {
    const clock = typeof machine === 'number' ? new ClientMachine(this.sim.scheduler, machine) : machine;
    const transports = { transport: this.#pipes(blocked, clock), changes: this.wrapChanges(this.#changes(blocked)) };
    const deps = { ...transports, clock, random: this.random, codec: this.codec, seal: hmacCursorSigner };
    const warn = (code: string, message: string): void => void this.warnings.push(`${code}: ${message}`);
    return this.settle(Client.open(settingsOf(options, [{ address: `${seed}:1` }]), { ...deps, warn }));
  }

  partitionAll(): void {
    for (const from of NODES) for (const to of NODES) if (from !== to) this.sim.network.cut(`${from}>${to}`, false);
  }

  heal(): void {
    this.sim.network.healAll();
    for (const node of this.sim.nodes) node.start();
  }

  /** Advances simulated time by `ms`, or until `isDone`. */
  async pass(ms: number, isDone = (): boolean => false): Promise<void> {
    const { scheduler } = this.sim;
    const untilMs = scheduler.nowMs + ms;
    while (scheduler.nowMs < untilMs && !isDone()) {
      for (const link of this.#links) if (link.isBroken()) link.close();
      this.sim.run(scheduler.nowMs + STEP_MS);
      await setImmediate();
    }
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    const state = { isSettled: false };
    const end = (): void => void (state.isSettled = true);
    promise.then(end, end);
    await this.pass(WAIT_MS, () => state.isSettled);
    if (!state.isSettled) throw new Error('the promise did not settle within a simulated minute');
    return promise;
  }

  #link(address: string, blocked: ReadonlySet<string>, onClose: (reason: Error) => void): Link {
    const node = this.sim.node(address.split(':')[0]!);
    const host = node.running ? node.host : undefined;
    const link: Link = {
      node,
      isBroken: () => host === undefined || host.dead || blocked.has(node.name),
      send: (arrive, to) =>
        void this.sim.scheduler.after(1, to, () => {
          if (this.#links.has(link) && !link.isBroken()) arrive();
        }),
      close: () => {
        if (this.#links.delete(link)) onClose(new Error('connection closed'));
      },
    };
    this.#links.add(link);
    return link;
  }

  #pipes(blocked: ReadonlySet<string>, client: Host): PipeTransport {
    return {
      open: (address, _client, events) => {
        const { node, send, close } = this.#link(address, blocked, (reason) => events.closed(reason));
        const isExternal = this.isExternal || undefined;
        send(() => events.opened({ ...helloOf(node), policy: this.policy, isExternal }), node.host);
        const answer = (id: number, reply: Reply): void => {
          const clock = node.now();
          if (!this.losesReply(reply)) send(() => events.replied([{ id, reply }], clock), client);
        };
        const echo = (ids: number[]): void => {
          const clock = node.now();
          send(() => events.echoed(ids, clock), client);
        };
        return {
          queuedBytes: 0,
          send: (batch) => {
            for (const { id, request } of batch) {
              send(() => node.execute(request, (reply) => answer(id, reply)), node.host);
            }
          },
          echo: (batch) => send(() => echo(batch.map(({ id }) => id)), node.host),
          close,
        };
      },
    };
  }

  #changes(blocked: ReadonlySet<string>): ChangeTransport {
    return {
      follow: (address, range, since, listener) => {
        const link = this.#link(address, blocked, (reason) => {
          following?.stop();
          listener.ended(reason);
        });
        const following = link.node.changes?.follow({
          ranges: [range],
          since,
          take: (page) => {
            link.send(() => listener.page(page));
            return true;
          },
          end: link.close,
        });
        return () => {
          following?.stop();
          this.#links.delete(link);
        };
      },
    };
  }
}

function helloOf(node: SimNode): Hello {
  return {
    cluster: 'sim',
    process: { node: node.name, incarnation: '00000000000000bb' },
    policy: 'PC/EC',
    policyEpoch: 1,
    replicas: 3,
    nodes: NODES.map((id) => ({ id, address: `${id}:1` })),
    move: null,
    membersEpoch: 1,
    clock: node.now(),
  };
}
