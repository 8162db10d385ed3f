import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { pairOperations } from '../../../chaos/checkers/operation.js';
import { checkMonotonicReads, checkReadYourWrites } from '../../../chaos/checkers/session-guarantees.js';
import type { HistoryEvent } from '../../../chaos/history.js';
import type { LocalCluster } from '../../../cluster/index.js';
import { connect, FulcrumError, type Client, type Policy } from '../../../src/index.js';
import { sharedCluster } from '../shared-cluster.js';
import { until } from '../../until.js';

const KEYS = 3;
const NODE_PAUSE_MS = 150;
const CALLS_BETWEEN_FAULTS = 40;
const CALLS_AT_A_TIME = 50;
const ONE = { level: 'ONE', timeoutMs: 20_000 } as const;

/** The methods that a client and a session have in common. */
type Caller = Pick<Client, 'get' | 'put'>;

/** Connects one client per node. Users rotate through the clients, as if behind a load balancer. */
async function throughEachNode(cluster: LocalCluster): Promise<Client[]> {
  const alone = cluster.addresses.map((address) =>
    connect({ nodes: [address], discover: false, balance: 'roundRobin', hedge: false }),
  );
  return Promise.all(alone);
}

/** A simulated user who carries a session token between single-node clients. */
class User {
  readonly events: HistoryEvent[] = [];
  #token: string | undefined;

  /** `scope` is a key prefix that keeps this user's keys apart from those of other tests on the same cluster. */
  constructor(
    private readonly scope: string,
    private readonly name: string,
    private readonly clients: readonly Client[],
    private readonly inSession: boolean,
    private readonly now: () => number,
  ) {}

  async run(from: number, to: number): Promise<void> {
    for (let call = from; call < to; call += 1) {
      const client = this.clients[call % this.clients.length]!;
      await (this.inSession ? this.#inSession(client, call) : this.#call(client, call));
    }
  }

  async #inSession(client: Client, call: number): Promise<void> {
    const session = client.session(this.#token === undefined ? {} : this.#token);
    await this.#call(session, call);
    this.#token = session.token;
  }

  async #call(caller: Caller, call: number): Promise<void> {
    const key = `${this.scope} ${Math.floor(call / 4) % KEYS}`;
    const isPut = call % 4 === 0;
    const value = `${this.name}/${call}`;
    const head = { process: this.name, session: this.name, key, kind: isPut ? 'put' : 'get' } as const;
    this.events.push({ ...head, type: 'invoke', time: this.now(), ...(isPut ? { value } : {}) });
    try {
      const done = isPut ? await caller.put(key, value, ONE) : await caller.get<string>(key, ONE);
      const { version, receipt } = done;
      this.events.push({
        ...head,
        type: 'ok',
        time: this.now(),
        ...('found' in done ? { value: done.value ?? null } : {}),
        ...(version === undefined ? {} : { version }),
        receipt: { guarantee: receipt.guarantee, superseded: receipt.superseded },
      });
    } catch (error) {
      if (!(error instanceof FulcrumError)) throw error;
      const type = error.definite ? 'fail' : 'unknown';
      this.events.push({ ...head, type, time: this.now(), code: error.code });
    }
  }
}

/**
 * Pauses and restarts nodes in rotation, so that replicas lag. Faults are spaced by completed calls rather than by
 * time, so a slow machine has no more faults per call than a fast one.
 */
async function injectFaults(cluster: LocalCluster, calls: () => number, isOver: () => boolean): Promise<void> {
  for (let turn = 0; !isOver(); turn += 1) {
    const id = `n${(turn % 3) + 1}`;
    if (turn % 4 === 3) {
      await cluster.kill(id);
      await cluster.restart(id);
    } else {
      await cluster.pause(id);
      await sleep(NODE_PAUSE_MS);
      await cluster.resume(id);
    }
    const enough = calls() + CALLS_BETWEEN_FAULTS;
    await until(() => isOver() || calls() >= enough);
  }
}

/** Records a history until each user has made `calls` calls or `enough` returns true. */
async function history(
  policy: Policy,
  inSession: boolean,
  calls: number,
  enough = (_: readonly HistoryEvent[]): boolean => false,
): Promise<HistoryEvent[]> {
  const cluster = await sharedCluster({ policy });
  const clients = await throughEachNode(cluster);
  try {
    let time = 0;
    const scope = `${policy} ${inSession ? 'in' : 'without'} session`;
    const now = (): number => (time += 1);
    const users = ['ann', 'bob', 'eve', 'joe'].map((name) => new User(scope, name, clients, inSession, now));
    const events = (): HistoryEvent[] => users.flatMap((user) => user.events);
    let isOver = false;
    const faults = injectFaults(
      cluster,
      () => time / 2,
      () => isOver,
    );
    for (let done = 0; done < calls && !enough(events()); done += CALLS_AT_A_TIME)
      await Promise.all(users.map((user) => user.run(done, done + CALLS_AT_A_TIME)));
    isOver = true;
    await faults;
    return events();
  } finally {
    await Promise.all(clients.map((client) => client.close()));
  }
}

for (const policy of ['PC/EL', 'PA/EL'] as const) {
  test.serial(
    `${policy}: session tokens provide read-your-writes and monotonic reads at ONE during node failures`,
    async (t) => {
      t.timeout(240_000);
      const operations = pairOperations(await history(policy, true, 150));
      const answered = operations.filter(({ outcome }) => outcome === 'ok');
      t.true(answered.length > operations.length / 2, `${answered.length} of ${operations.length} were answered`);
      for (const check of [checkReadYourWrites, checkMonotonicReads]) {
        const { verdict, checkedOperations, violations } = check(operations);
        t.is(verdict, 'valid', violations.map(({ explanation }) => explanation).join('\n'));
        t.true(checkedOperations > 100);
      }
      t.log(`${answered.length} of ${operations.length} calls answered`);
    },
  );
}

test.serial('without a session, reads at ONE violate read-your-writes or monotonic reads', async (t) => {
  t.timeout(240_000);
  const broken = (events: readonly HistoryEvent[]): string[] =>
    [checkReadYourWrites, checkMonotonicReads].flatMap((check) =>
      check(pairOperations(events)).violations.map(({ explanation }) => explanation),
    );
  const events = await history('PA/EL', false, 1_200, (so) => broken(so).length > 0);
  t.true(broken(events).length > 0);
  t.log(`${events.length / 2} calls: ${broken(events).join('\n')}`);
});
