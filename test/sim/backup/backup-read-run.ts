/**
 * Simulates backups beside writes, lost frames and partitions (docs/protocol.md rule 22e). What a backup stores for a
 * key, or its omission, must be a linearizable read that starts with the listing.
 */
import assert from 'node:assert/strict';
import { checkLinearizability } from '../../../chaos/checkers/linearizability.js';
import { pairOperations } from '../../../chaos/checkers/operation.js';
import type { HistoryEvent } from '../../../chaos/history.js';
import type { Request } from '../../../src/core/requests/request.js';
import { deleteOperation, putOperation, text } from '../../core/register/operations.js';
import { TestCluster } from '../../node/test-cluster.js';
import { Prng } from '../plan/prng.js';

const KEYS = ['a', 'b', 'c', 'd'];
const STEPS = 200;
const CALL = { level: 'QUORUM', timeoutMs: 300 } as const;
const OK = { type: 'ok', receipt: { guarantee: 'linearizable' } } as const;

type Complete = (result: Pick<HistoryEvent, 'type' | 'value' | 'receipt'>) => void;

class BackupReadRun {
  readonly history: HistoryEvent[] = [];
  /** The records that were returned for keys with and without a listed ballot. */
  readonly reads = { agreed: 0, disputed: 0 };
  readonly #random: Prng;
  readonly #nodes: readonly string[];
  readonly #cluster: TestCluster;
  #isolated: string | undefined;

  constructor(seed: number) {
    const random = (this.#random = new Prng(seed, 'backup reads'));
    this.#nodes = ['n1', 'n2', 'n3', ...(seed % 3 === 0 ? ['n4', 'n5'] : [])];
    this.#cluster = new TestCluster({ nodes: this.#nodes });
    const loss = random.pick([0, 0.05, 0.2]);
    this.#cluster.network.passes = () => !random.chance(loss);
    this.#cluster.network.delayMs = () => random.pick([0, 0, 2, 30]);
  }

  step(): void {
    const random = this.#random;
    if (random.chance(0.06)) this.#changePartition();
    if (random.chance(0.25)) this.#backUp();
    else this.#call(random.pick(KEYS), random.pick(['get', 'get', 'put', 'put', 'put', 'delete'] as const));
    this.#cluster.timeline.advance(random.pick([0, 1, 10, 150]));
  }

  #changePartition(): void {
    const { network } = this.#cluster;
    if (this.#isolated !== undefined) network.reconnect(this.#isolated);
    this.#isolated = this.#random.chance(0.6) ? this.#random.pick(this.#nodes) : undefined;
    if (this.#isolated !== undefined) network.isolate(this.#isolated);
  }

  #call(key: string, kind: 'get' | 'put' | 'delete'): void {
    const [value, time] = [`v${this.history.length}`, this.#cluster.opTime()];
    const form = { form: 'consensus' } as const;
    const operation = kind === 'put' ? putOperation(time, value, form) : deleteOperation(time, form);
    const request: Request =
      kind === 'get'
        ? { kind, key, allowStale: false, ...CALL }
        : { kind: 'mutate', key, operation, idempotencyKey: null, ...CALL };
    const complete = this.#invoke({ key, kind, ...(kind === 'put' && { value }) });
    this.#replicaOf(key).execute(request, (reply) => {
      if (reply.kind === 'error') complete({ type: reply.error.definite ? 'fail' : 'unknown' });
      else complete(reply.kind === 'value' ? { ...OK, value: text(reply.value) } : OK);
    });
  }

  #backUp(): void {
    const reads = KEYS.map((key) => ({ key, complete: this.#invoke({ key, kind: 'get' }) }));
    this.#cluster.of(this.#random.pick(this.#nodes)).node.ballots('', (page) => {
      for (const { key, complete } of reads) {
        if (page instanceof Error) complete({ type: 'fail' });
        else if (page.keys.includes(key)) this.#readLater(key, page.ballots[page.keys.indexOf(key)]!, complete);
        else complete({ ...OK, value: null });
      }
    });
  }

  #readLater(key: string, ballot: string, complete: Complete): void {
    this.#cluster.timeline.setTimer(this.#random.pick([0, 20, 400]), () =>
      this.#replicaOf(key).records({ keys: [key], ballots: [ballot] }, (error, [record]) => {
        if (error !== null) return complete({ type: 'fail' });
        this.reads[ballot === '' ? 'disputed' : 'agreed'] += 1;
        complete({ ...OK, value: text(record?.state?.value ?? null) });
      }),
    );
  }

  #replicaOf(key: string) {
    return this.#cluster.of(this.#random.pick(this.#cluster.replicasOf(key))).node;
  }

  #invoke(call: Pick<HistoryEvent, 'key' | 'kind' | 'value'>): Complete {
    const { history } = this;
    const process = `c${history.length}`;
    history.push({ ...call, type: 'invoke', process, time: history.length });
    return (result) => history.push({ ...result, key: call.key, kind: call.kind, process, time: history.length });
  }
}

/** Throws at the first seed whose history is not linearizable. */
export function checkBackupReads(seeds = 30): void {
  let [agreed, disputed] = [0, 0];
  for (let seed = 1; seed <= seeds; seed += 1) {
    const run = new BackupReadRun(seed);
    for (let step = 0; step < STEPS; step += 1) run.step();
    const { verdict, violations } = checkLinearizability(pairOperations(run.history));
    assert.equal(verdict, 'valid', `seed ${seed}: ${violations[0]?.explanation ?? verdict}`);
    agreed += run.reads.agreed;
    disputed += run.reads.disputed;
  }
  assert.ok(Math.min(agreed, disputed) > seeds, `only ${agreed} agreed and ${disputed} disputed keys were read`);
}
