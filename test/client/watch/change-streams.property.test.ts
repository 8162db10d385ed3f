/**
 * Tests change streams with three real change logs, a lossy network, and watchers that resume from cursors. Every
 * acknowledged write must be reported, or else a gap.
 */
import test from 'ava';
import { ChangeStreams } from '../../../src/client/watch/change-streams.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { emptyRecord } from '../../../src/core/register/register.js';
import { Ring } from '../../../src/core/placement/ring.js';
import type { ChangeLogPositions } from '../../../src/core/watch/gap-detection.js';
import { StreamPoller } from '../../../src/client/watch/stream-poller.js';
import { NO_CONTEXTS } from '../../../src/ports/async-contexts.js';
import { ChangeLog } from '../../../src/node/watch/change-log.js';
import type { ChangeListener, ChangePage, ChangeTransport, ChangeSubscription } from '../../../src/ports/changes.js';
import { FakeClock } from '../fake-clock.js';
import { fc } from '../../property-testing.js';

const NODES = ['n1', 'n2', 'n3'];

type Step =
  /** A write acknowledged by two nodes or by all three. An omitted node never receives it. */
  | { readonly kind: 'write'; readonly without: string | undefined }
  /** Restarts a node, which loses its change log. */
  | { readonly kind: 'restart'; readonly node: string }
  | { readonly kind: 'cut' | 'join'; readonly node: string }
  /** Delivers some of the pending messages of a node's stream. */
  | { readonly kind: 'deliver'; readonly node: string; readonly count: number }
  /** Replaces the watcher with one that resumes from the cursor. */
  | { readonly kind: 'crash' }
  | { readonly kind: 'wait' };

const node = fc.constantFrom(...NODES);
const steps: fc.Arbitrary<Step[]> = fc.array(
  fc.oneof(
    {
      weight: 4,
      arbitrary: fc.record({ kind: fc.constant('write' as const), without: fc.constantFrom(undefined, ...NODES) }),
    },
    {
      weight: 5,
      arbitrary: fc.record({ kind: fc.constant('deliver' as const), node, count: fc.integer({ min: 1, max: 3 }) }),
    },
    {
      weight: 2,
      arbitrary: fc.record({ kind: fc.constantFrom('restart' as const, 'cut' as const, 'join' as const), node }),
    },
    { weight: 1, arbitrary: fc.constant({ kind: 'crash' } as const) },
    { weight: 2, arbitrary: fc.constant({ kind: 'wait' } as const) },
  ),
  { minLength: 5, maxLength: 60 },
);

interface Sent {
  readonly page: ChangePage | Error;
  readonly listener: ChangeListener;
}

class World implements ChangeTransport {
  readonly clock = new FakeClock();
  readonly #logs = new Map<string, ChangeLog>();
  readonly #onTheWay = new Map<string, Sent[]>(NODES.map((name) => [name, []]));
  readonly #cut = new Set<string>();
  #processes = 0;
  #writes = 0;
  /** The acknowledged writes, and the writes that watchers learned of from a stream or a snapshot. */
  readonly acknowledged = new Set<string>();
  readonly told = new Set<string>();
  breaks = 0;
  watcher: ChangeStreams;

  constructor() {
    for (const name of NODES) this.#restart(name);
    this.watcher = this.#watch(undefined);
  }

  follow(
    address: string,
    range: { from: string; to: string },
    since: ChangePage | undefined,
    listener: ChangeListener,
  ) {
    const way = this.#onTheWay.get(address)!;
    let following: ChangeSubscription | undefined;
    if (this.#cut.has(address)) way.push({ page: new Error('cut off'), listener });
    else
      following = this.#logs.get(address)!.follow({
        ranges: [range],
        since,
        take: (page) => way.push({ page, listener }) > 0,
        end: (reason) => void way.push({ page: new Error(reason), listener }),
      });
    return () => following?.stop();
  }

  async take(step: Step): Promise<void> {
    if (step.kind === 'write') this.#write(step.without);
    else if (step.kind === 'restart') this.#restart(step.node);
    else if (step.kind === 'cut') this.#cutOff(step.node);
    else if (step.kind === 'join') this.#cut.delete(step.node);
    else if (step.kind === 'deliver') this.#deliver(step.node, step.count);
    else if (step.kind === 'crash') {
      const { positions } = this.watcher;
      this.watcher.stop();
      this.watcher = this.#watch(positions);
    } else await this.clock.pass(600);
  }

  /** Heals all faults and delivers all pending messages. */
  async settle(): Promise<void> {
    this.#cut.clear();
    for (let round = 0; round < 12; round += 1) {
      for (const name of NODES) this.#deliver(name, Infinity);
      await this.clock.pass(600);
    }
  }

  #watch(positions: ChangeLogPositions | undefined): ChangeStreams {
    const members = NODES.map((id) => ({ id, pipe: { address: id, open: true } }));
    const nodes = { members, ring: new Ring({ nodes: NODES, replicas: 3 }) };
    const reads = { read: () => new Promise(() => undefined) };
    const poller = new StreamPoller(this.clock, NO_CONTEXTS.shared);
    const deps = { transport: this, clock: this.clock, nodes, reads, poller } as unknown as ConstructorParameters<
      typeof ChangeStreams
    >[0];
    const watcher = new ChangeStreams(deps, { from: '', to: '' }, positions, {
      changed: (changes) => {
        for (const { key } of changes) this.told.add(key);
      },
      // A starting watcher reads a snapshot.
      begun: () => {
        if (positions === undefined || this.#hasBroken) for (const key of this.acknowledged) this.told.add(key);
        this.#hasBroken = false;
      },
      broken: () => {
        this.breaks += 1;
        this.#hasBroken = true;
        this.watcher.restart();
      },
      refused: () => undefined,
    });
    this.watcher = watcher;
    watcher.start();
    return watcher;
  }

  #hasBroken = false;

  #write(without: string | undefined): void {
    const replicas = NODES.filter((name) => name !== without && !this.#cut.has(name));
    if (replicas.length < 2) return;
    this.#writes += 1;
    const key = `key/${this.#writes}`;
    const accepted = { time: this.#writes, node: replicas[0]!, incarnation: '00000000000000aa', sub: 0 };
    const record = { ...emptyRecord(NO_BALLOT), accepted };
    for (const replica of replicas) this.#logs.get(replica)!.took({ records: [{ key, record }], metadata: [] });
    this.acknowledged.add(key);
  }

  #restart(name: string): void {
    this.#logs.get(name)?.stop();
    this.#processes += 1;
    this.#logs.set(name, new ChangeLog({ node: name, incarnation: String(this.#processes) }, this.clock));
  }

  #cutOff(name: string): void {
    this.#cut.add(name);
    const way = this.#onTheWay.get(name)!;
    for (const { listener } of way.splice(0)) listener.ended(new Error('cut off'));
  }

  #deliver(name: string, count: number): void {
    for (const { page, listener } of this.#onTheWay.get(name)!.splice(0, count)) {
      if (page instanceof Error) listener.ended(page);
      else listener.page(page);
    }
  }
}

test('change streams report every acknowledged write or signal a gap', async (t) => {
  let breaks = 0;
  let told = 0;
  await fc.assert(
    fc.property(steps, async (taken) => {
      const world = new World();
      for (const step of taken) await world.take(step);
      await world.settle();
      const missing = [...world.acknowledged].filter((key) => !world.told.has(key));
      breaks += world.breaks;
      told += world.told.size;
      if (missing.length > 0) throw new Error(`never reported: ${missing.join(', ')}`);
    }),
    { numRuns: 400 },
  );
  t.true(breaks > 10 && told > 1_000, `${breaks} gaps signalled, ${told} changes reported`);
});
