/**
 * Runs real SDK clients on a simulated three-node cluster. Watches are not simulated, so clients poll for held locks.
 */
import { setImmediate } from 'node:timers/promises';
import { hmacCursorSigner } from '../../../src/adapters/system/cursor-signing.js';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { settingsOf } from '../../../src/client/calls/settings.js';
import { Client } from '../../../src/client/client.js';
import type { Clock } from '../../../src/ports/clock.js';
import type { Hello, Pipe, PipeEvents, PipeTransport } from '../../../src/ports/pipe.js';
import { NO_CHANGES } from '../../client/client-fixture.js';
import type { Host, SimEvent } from '../cluster/scheduler.js';
import { clockOf, MachineClock } from '../cluster/sim-clock.js';
import { SimCluster } from '../cluster/sim-cluster.js';
import type { SimNode } from '../cluster/sim-node.js';
import { Prng } from '../plan/prng.js';
import { planOfScenario } from '../scenarios/scenario-plan.js';
import { NULL_OBSERVER } from '../checkers/observer.js';

export const NODES = ['n1', 'n2', 'n3'];
const HOUR_MS = 3_600_000;

/** A client's process, with the faults that a test can set. */
export class ClientHost implements Host {
  dead = false;
  paused = false;
  /** The probability that a request, or a reply, is lost. */
  loss = 0;
  /** Returns the extra delay of a request that writes. */
  writeDelayMs = (): number => 0;
  readonly kept: SimEvent[] = [];

  keep(event: SimEvent): void {
    this.kept.push(event);
  }
}

export class LockSimulation {
  readonly cluster: SimCluster;
  readonly random: Prng;

  constructor(seed = 1, graceMs = HOUR_MS) {
    const base = planOfScenario('PC/EC', NODES, 3);
    const disk = { ...base.disk, segmentBytes: 1 << 20 };
    this.cluster = new SimCluster(
      { ...base, seed, disk, graceMs, clockOffsetMs: { n1: 200, n3: -200 } },
      NULL_OBSERVER,
    );
    this.random = new Prng(seed, 'locks');
    for (const node of this.cluster.machines) node.start();
    this.cluster.run(3_000);
  }

  get nowMs(): number {
    return this.cluster.scheduler.nowMs;
  }

  /** Runs simulated time until `script` settles. */
  async run(script: () => Promise<void>): Promise<void> {
    let isDone = false;
    const drive = async (): Promise<void> => {
      for (;;) {
        await setImmediate();
        if (isDone) return;
        if (this.nowMs > HOUR_MS) throw new Error('the test did not finish within one simulated hour');
        // Pending promise callbacks need to run only after client or test events, because node events resolve no
        // promises.
        let event: SimEvent | undefined;
        do {
          event = this.cluster.scheduler.next();
          if (event === undefined)
            throw new Error('deadlock: the test is still waiting, but the simulation has no events left');
          event.run();
        } while (!(event.at instanceof ClientHost) && this.nowMs <= HOUR_MS);
      }
    };
    await Promise.all([script().finally(() => (isDone = true)), drive()]);
  }

  sleep(ms: number, host = new ClientHost()): Promise<void> {
    return new Promise((resolve) => void this.cluster.scheduler.atTime(ms, host, resolve));
  }

  async suspend(host: ClientHost, ms: number): Promise<void> {
    Object.assign(host, { paused: true });
    await this.sleep(ms);
    Object.assign(host, { paused: false });
    for (const event of host.kept.splice(0)) this.cluster.scheduler.again(event);
  }

  /** Connects to every node, or only to `via`. The client's own wall clock is wrong by up to an hour. */
  connect(host = new ClientHost(), via?: string): Promise<Client> {
    const { random } = this;
    const clock: Clock = clockOf(new MachineClock(this.cluster.scheduler, random.between(-HOUR_MS, HOUR_MS)), host);
    const transport: PipeTransport = {
      open: (address, _client, events) => this.#open(host, this.cluster.node(address.split(':')[0]!), events),
    };
    const settings = settingsOf({ discover: via === undefined }, [{ address: `${via ?? 'n1'}:7401` }]);
    const codec = new MsgpackValueCodec();
    return Client.open(settings, { transport, changes: NO_CHANGES, clock, random, codec, seal: hmacCursorSigner });
  }

  #open(host: ClientHost, node: SimNode, events: PipeEvents): Pipe {
    let isOpen = true;
    const transmit = (to: Host | undefined, deliver: () => void, delayMs = 0): void => {
      if (!this.random.chance(host.loss)) this.cluster.scheduler.after(this.random.around(1) + delayMs, to, deliver);
    };
    const respond = (deliver: () => void): void => transmit(host, () => (isOpen ? deliver() : undefined));
    const close = (): void => {
      if (!isOpen) return;
      isOpen = false;
      events.closed(new Error('connection closed'));
    };
    const hello = helloOf(node);
    respond(node.running ? () => events.opened(hello) : close);
    return {
      queuedBytes: 0,
      close,
      echo: (batch) => respond(() => events.echoed(batch.map(({ id }) => id))),
      send: (batch) =>
        transmit(
          node.host,
          () => {
            if (!node.running) return respond(close);
            for (const { id, request } of batch)
              node.execute(request, (reply) => {
                const time = node.now();
                respond(() => events.replied([{ id, reply }], time));
              });
          },
          batch.some(({ request }) => request.kind === 'mutate') ? host.writeDelayMs() : 0,
        ),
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
    nodes: NODES.map((id) => ({ id, address: `${id}:7401` })),
    move: null,
    membersEpoch: 1,
    clock: node.now(),
  };
}
