/** Sends one idempotency key to several simulated nodes at once, while other clients keep the key busy. */
import { OUTCOME_LOOKUP, makeOperation, type Operation } from '../../../src/core/register/operation.js';
import type { Reply } from '../../../src/core/requests/request.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { putOperation } from '../../core/register/operations.js';
import { SdkSimulation } from './sdk-simulation.js';

const KEY = 'busy';
const REPLICAS = new Ring({ nodes: ['n1', 'n2', 'n3'], replicas: 3 }).replicasOf(KEY);

export class BusyKey {
  readonly #simulation: SdkSimulation;
  #lastTime = 0;

  constructor(seed: number, writers: number) {
    this.#simulation = new SdkSimulation(seed);
    const write = (): void => this.#send(0, this.#put('other'), null, write);
    for (let i = 0; i < writers; i += 1) write();
    this.#run(20);
  }

  /** Sends a put through each replica in `puts` and a look-up through each in `lookUps`, and returns all replies. */
  duplicates(idempotencyKey: string, puts: readonly number[], lookUps: readonly number[] = []): Reply[] {
    const replies: Reply[] = [];
    const collect = (reply: Reply): void => void replies.push(reply);
    for (const replica of puts) this.#send(replica, this.#put(idempotencyKey), idempotencyKey, collect);
    if (lookUps.length > 0) this.#run(10);
    for (const replica of lookUps)
      this.#send(replica, makeOperation(this.#put('').id, 'consensus', OUTCOME_LOOKUP), idempotencyKey, collect);
    this.#run(1_000, () => replies.length === puts.length + lookUps.length);
    return replies;
  }

  #run(ms: number, until?: () => boolean): void {
    const { cluster } = this.#simulation;
    cluster.run(cluster.scheduler.nowMs + ms, until);
  }

  #put(value: string): Operation {
    this.#lastTime = Math.max(this.#lastTime + 1, this.#simulation.cluster.node(REPLICAS[0]!).now());
    return putOperation(this.#lastTime, value, { form: 'consensus' });
  }

  #send(replica: number, operation: Operation, idempotencyKey: string | null, done: (reply: Reply) => void): void {
    const { cluster, random } = this.#simulation;
    const request = { kind: 'mutate', key: KEY, level: 'QUORUM', operation, idempotencyKey, timeoutMs: 900 } as const;
    cluster.scheduler.atTime(random.around(0.1), undefined, () =>
      cluster.node(REPLICAS[replica]!).execute(request, done),
    );
  }
}
