/** Tests the write-ahead log on a simulated disk, which checks the recovered data after each crash. */
import test from 'ava';
import { recordOf } from '../../conformance/records.js';
import { Prng } from '../../sim/plan/prng.js';
import { clockOf, MachineClock } from '../../sim/cluster/sim-clock.js';
import { SimDisk } from '../../sim/cluster/sim-disk.js';
import { TimingScheduler } from '../../sim/cluster/timing-scheduler.js';
import type { LoggedStore, RecordPage, Store } from '../../../src/ports/store.js';
import { NULL_OBSERVER } from '../../sim/checkers/observer.js';

const nothing = (): void => undefined;
const LOG = { debug: nothing, info: nothing, warn: nothing, error: nothing };
const SPEED = { writeMs: 1, readMs: 0.1 };
const KEYS = ['a', 'b', 'c', 'd'];

class Machine {
  readonly #scheduler = new TimingScheduler();
  readonly #random: Prng;
  readonly disk: SimDisk;
  /** The time of each key's last acknowledged write. */
  readonly #acknowledged = new Map<string, number>();
  #writes = 0;

  constructor(seed: number) {
    this.#random = new Prng(seed, 'writes');
    this.disk = new SimDisk(
      'n1',
      this.#scheduler,
      new Prng(seed, 'disk'),
      SPEED,
      seed % 2 === 0 ? 1 : 1_000,
      NULL_OBSERVER,
    );
  }

  /** Writes continuously and crashes after the given number of steps. */
  live(steps: number): void {
    const host = { dead: false, paused: false, keep: nothing };
    const clock = clockOf(new MachineClock(this.#scheduler, 0), host);
    this.disk.open(host, { clock, log: LOG, policy: 'PC/EC' }, (store) => this.#write(store));
    for (let step = 0; step < steps; step += 1) this.#scheduler.next()?.run();
    host.dead = true;
    this.disk.crash();
  }

  #write(store: Store): void {
    this.#writes += 1;
    const time = this.#writes;
    const keys = KEYS.filter(() => this.#random.chance(0.5));
    const isRemoval = this.#random.chance(0.1);
    const records = keys.map((key) => ({ key, record: isRemoval ? null : recordOf({}, time) }));
    store.write({ records, metadata: [] }, () => {
      for (const key of keys) this.#acknowledged.set(key, isRemoval ? 0 : time);
      this.#write(store);
    });
    if (this.#random.chance(0.1)) store.headers({ from: '', to: '', reverse: false }, { limit: 10 }, nothing);
  }

  /** Returns the keys whose durable record is older than an acknowledged write. */
  lost(): string[] {
    return KEYS.filter((key) => {
      const expected = this.#acknowledged.get(key) ?? 0;
      const found = this.disk.synced(key)?.accepted.time;
      return expected > 0 && found !== undefined && found < recordOf({}, expected).accepted.time;
    });
  }
}

test('acknowledged writes survive a crash at any step of an append, checkpoint or segment reuse', (t) => {
  // The seed's parity selects the segment size.
  for (const seed of [1, 2]) {
    for (let steps = 1; steps <= 80; steps += 1) {
      const machine = new Machine(seed);
      for (const life of [steps, 40, steps, 200]) machine.live(life);
      t.deepEqual(machine.lost(), [], `seed ${seed}, ${steps} steps`);
    }
  }
});

/** Long enough for the next checkpoint to run. */
const READ_MS = 60_000;

test('a scan returns the latest records even if a checkpoint flushes them during the scan', (t) => {
  const scheduler = new TimingScheduler();
  const disk = new SimDisk('n1', scheduler, new Prng(1, 'disk'), { writeMs: 1, readMs: READ_MS }, 1e6, NULL_OBSERVER);
  const host = { dead: false, paused: false, keep: nothing };
  const clock = clockOf(new MachineClock(scheduler, 0), host);
  const runUntil = <T>(begin: (done: (result: T) => void) => void): T => {
    let found: { readonly result: T } | undefined;
    begin((result) => (found = { result }));
    while (found === undefined) scheduler.next()!.run();
    return found.result;
  };
  const store = runUntil<LoggedStore>((done) => disk.open(host, { clock, log: LOG, policy: 'PC/EC' }, done));
  const write = (time: number): void => {
    const records = [{ key: 'k', record: recordOf({}, time) }];
    runUntil((done) => store.write({ records, metadata: [] }, done));
  };
  const scan = (): RecordPage => runUntil((done) => store.scan('', 10, (_, page) => done(page)));
  write(1);
  scan();
  write(2);
  t.deepEqual(
    scan().entries.map(({ record }) => record.accepted),
    [recordOf({}, 2).accepted],
  );
});
