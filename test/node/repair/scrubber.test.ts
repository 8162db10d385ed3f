/** The scrub's schedule, on virtual time and with a fake store. */
import test from 'ava';
import { SCRUB_PERIOD_MS } from '../../../src/core/defaults.js';
import { RESERVED_PREFIX } from '../../../src/core/idempotency/idempotency-record.js';
import type { ScrubStep } from '../../../src/core/live/damage-stats.js';
import { headerOf } from '../../../src/core/register/damaged-record.js';
import { Scrubber } from '../../../src/node/repair/scrubber.js';
import type { CoordinatorContext } from '../../../src/node/requests/coordinator-context.js';
import type { Done, FileCheck, MetadataChange, RecordPage, StoreFiles } from '../../../src/ports/store.js';
import { recordOf } from '../../conformance/records.js';
import { FakeStore } from '../fake-store.js';
import { Timeline } from '../timeline.js';

const [SECOND, MINUTE, HOUR, DAY] = [1_000, 60_000, 3_600_000, 86_400_000];
/** A page of 512 such records takes one second at 8 MiB/s. */
const RECORD = recordOf({ value: new Uint8Array(16 * 1024) }, 1);
const keyAt = (index: number): string => `k${String(index).padStart(4, '0')}`;

class ScrubbedStore extends FakeStore {
  mayBeDamaged = false;
  files: StoreFiles | undefined;
  /** The `after` of each scan. */
  readonly scans: string[] = [];
  /** Called while a page is read. */
  onScan = (): unknown => undefined;

  override scan(after: string, limit: number, done: Done<RecordPage>): void {
    this.scans.push(after);
    this.onScan();
    super.scan(after, limit, done);
  }
}

/** A node with only a scrubber. Its store outlives restarts. */
class Machine {
  readonly timeline = new Timeline();
  readonly clock = this.timeline.clock();
  readonly store = new ScrubbedStore(this.timeline);
  /** The keys that no replica has, and those of them that the running process has met. */
  readonly lost = new Set<string>();
  readonly left = new Set<string>();
  readonly errors: string[] = [];
  readonly storeDamage: string[] = [];
  writes = 0;
  draws = 0;
  scrubber!: Scrubber;
  #hasStarted = false;

  constructor(
    pages = 1,
    private readonly options: { readonly periodMs?: number } = { periodMs: SCRUB_PERIOD_MS },
  ) {
    for (let index = 0; index < 512 * pages; index += 1) this.store.records.set(keyAt(index), RECORD);
  }

  get starts(): number {
    return this.store.scans.filter((after) => after === '').length;
  }

  /** Starts a new process. If the earlier one still runs, it crashes and saves nothing more. */
  start(): this {
    const { store, clock, left } = this;
    const save = this.#save;
    this.#save = () => undefined;
    if (this.#hasStarted) this.scrubber.stop();
    this.#hasStarted = true;
    this.#save = save;
    left.clear();
    const ignore = (): void => undefined;
    const context = {
      clock,
      log: { info: ignore, warn: ignore, error: (_: object, message: string) => this.errors.push(message) },
      random: { unit: () => ((this.draws += 1), 0.5) },
      replica: { writeMetadata: (change: MetadataChange) => this.#save(change) },
    } as unknown as CoordinatorContext;
    const repair = {
      repair: (key: string, done: (isRepaired: boolean) => void) => this.#repair(key, done),
      stats: () => ({ found: 0, repaired: 0, reverted: 0, fetchedBytes: 0, left: left.size }),
    };
    const onStoreDamage = (what: string): void => void this.storeDamage.push(what);
    const { periodMs } = this.options;
    this.scrubber = new Scrubber({
      context,
      store,
      repair,
      records: () => store.records.size,
      periodMs,
      onStoreDamage,
    });
    this.scrubber.start();
    this.timeline.settle();
    return this;
  }

  damage(key: string, isLost: boolean): void {
    this.store.records.set(key, headerOf(RECORD));
    if (isLost) this.lost.add(key);
  }

  /** Runs the command, without letting any time pass. */
  command(): ScrubStep[] {
    const steps: ScrubStep[] = [];
    this.scrubber.scrub((step) => steps.push(step));
    this.timeline.advance(0);
    return steps;
  }

  /** Advances until the next background scrub has started, and returns how many hours that took. */
  untilScrub(): number {
    const [fromMs, scans] = [this.timeline.nowMs, this.store.scans.length];
    while (this.store.scans.length === scans && this.timeline.nowMs < fromMs + 30 * DAY) this.timeline.advance(MINUTE);
    return Math.round((this.timeline.nowMs - fromMs) / HOUR);
  }

  #save = (change: MetadataChange): void => {
    this.writes += 1;
    this.store.storedMetadata.change([change]);
  };

  #repair(key: string, done: (isRepaired: boolean) => void): void {
    this.scrubber.damageFound();
    if (this.lost.has(key)) this.left.add(key);
    else this.store.records.set(key, RECORD);
    this.timeline.defer(() => done(!this.lost.has(key)));
  }
}

/** With the random number 0.5, a new node's first scrub is due after three quarters of a week. */
const FIRST_MS = 0.75 * SCRUB_PERIOD_MS;

function filesOf(checks: Record<string, FileCheck | Error>, timeline: Timeline, checked: string[] = []): StoreFiles {
  return {
    list: () => Object.keys(checks),
    check: (name, done) => {
      const check = checks[name]!;
      checked.push(name);
      timeline.defer(() => (check instanceof Error ? done(check, { bytes: 0 }) : done(null, check)));
    },
    isDamage: ({ name }) => name === 'CodecError',
  };
}

test('a node scrubs within its first week and then weekly, and a restart keeps the schedule', (t) => {
  const machine = new Machine().start();
  machine.timeline.advance(DAY);
  t.like(machine.start().scrubber.stats(), { completedAtMs: 0, ageMs: DAY });
  t.is(machine.untilScrub(), (FIRST_MS - DAY) / HOUR);
  t.is(machine.untilScrub(), 7 * 24);
  const { completedAtMs } = machine.scrubber.stats();
  machine.timeline.advance(2 * DAY);
  t.like(machine.start().scrubber.stats(), { completedAtMs, isRunning: false });
  t.is(Math.round(machine.scrubber.stats().ageMs / HOUR), 48);
  t.is(machine.untilScrub(), 5 * 24);
  t.deepEqual([machine.starts, machine.draws], [3, 1]);
});

test('a background scrub reads 8 MiB a second, from files and from records', (t) => {
  const machine = new Machine(4);
  const checked: string[] = [];
  machine.store.files = filesOf({ a: { bytes: 16 * 2 ** 20 }, b: { bytes: 8 * 2 ** 20 } }, machine.timeline, checked);
  machine.start().timeline.advance(FIRST_MS + SECOND / 2);
  const reads = Array.from({ length: 7 }, () => {
    const count = checked.length + machine.store.scans.length;
    machine.timeline.advance(SECOND);
    return count;
  });
  t.deepEqual(reads, [1, 1, 2, 3, 4, 5, 6]);
  t.false(machine.scrubber.stats().isRunning);
});

/** Each page takes 10 s, so the scrub reads one every 200 s. */
function onSlowDisk(): Machine {
  const machine = new Machine(5);
  machine.store.onScan = () => (machine.timeline.nowMs += 10 * SECOND);
  machine.start().timeline.advance(FIRST_MS + 500 * SECOND);
  return machine;
}

test('a background scrub uses a twentieth of a slow disk, and continues after a crash', (t) => {
  const machine = onSlowDisk();
  t.deepEqual(machine.store.scans.splice(0), ['', keyAt(511), keyAt(1023)]);
  machine.start().timeline.advance(HOUR);
  t.deepEqual(machine.store.scans, [keyAt(1535), keyAt(2047)]);
  t.not(machine.scrubber.stats().completedAtMs, 0);
});

test('a stop ends a background scrub and keeps its position', (t) => {
  const machine = new Machine(4).start();
  machine.timeline.advance(FIRST_MS + 1.5 * SECOND);
  machine.scrubber.stop();
  t.is(machine.timeline.timers, 0);
  t.like(machine.scrubber.stats(), { isRunning: false, completedAtMs: 0 });
  machine.start().timeline.advance(MINUTE);
  t.deepEqual(machine.store.scans, ['', keyAt(511), keyAt(1023), keyAt(1535)]);
});

test('a stop fails the command once, and a stopped node refuses it', (t) => {
  const machine = new Machine(3).start();
  const steps: ScrubStep[] = [];
  machine.scrubber.scrub((step) => steps.push(step));
  machine.scrubber.stop();
  machine.timeline.advance(MINUTE);
  t.like(steps, [{ phase: 'failed', reason: 'the node is stopping' }]);
  t.like(machine.command(), [{ phase: 'failed', reason: 'the node is starting, recovering or stopping' }]);
  t.deepEqual([steps.length, machine.store.scans.length], [1, 1]);
});

test('a command replaces a background scrub, reads everything at once, and restarts the week', (t) => {
  const machine = onSlowDisk();
  machine.store.onScan = () => undefined;
  machine.store.scans.length = 0;
  machine.damage(keyAt(3), false);
  const steps = machine.command();
  t.deepEqual(
    steps.map(({ records }) => records),
    [512, 1024, 1536, 2048, 2560],
  );
  t.like(steps.at(-1), { phase: 'done', recordsTotal: 2560, damaged: 1, repaired: 1, left: 0 });
  t.is(machine.store.scans.length, 5);
  t.is(machine.untilScrub(), 7 * 24);
});

test('a second command joins the first, and a caller that has left hears nothing', (t) => {
  const machine = new Machine(2).start();
  const [first, gone]: ScrubStep[][] = [[], []];
  machine.scrubber.scrub((step) => first!.push(step));
  machine.scrubber.scrub((step) => gone!.push(step))();
  t.deepEqual(machine.command(), first);
  t.deepEqual([machine.starts, first!.length, gone], [1, 2, []]);
});

test('a node with unrepaired damage scrubs at each start, until the damage is gone', (t) => {
  const machine = new Machine().start();
  for (const key of [keyAt(1), `${RESERVED_PREFIX}users`]) machine.damage(key, true);
  t.like(machine.command().at(-1), { phase: 'done', damaged: 2, repaired: 0, left: 2 });
  t.deepEqual(machine.command().at(-1)!.unrepairedKeys, [keyAt(1)], 'no user may read a reserved key');
  machine.start().timeline.advance(0);
  t.deepEqual([machine.starts, machine.left.size], [3, 2]);
  machine.lost.clear();
  machine.start().timeline.advance(0);
  machine.start().timeline.advance(HOUR);
  t.is(machine.starts, 4);
});

test('a record that a request has repaired since its page was read is not repaired again', (t) => {
  const machine = new Machine().start();
  machine.damage(keyAt(1), true);
  machine.store.onScan = () => machine.scrubber.repaired(keyAt(1));
  t.like(machine.command().at(-1), { damaged: 1, repaired: 1, left: 0 });
});

test('a store with a missing file is scrubbed once at the start, and that scrub counts', (t) => {
  const machine = new Machine().start();
  machine.scrubber.damageFound();
  machine.store.mayBeDamaged = true;
  machine.start().timeline.advance(HOUR);
  t.is(machine.starts, 1);
  t.like(machine.scrubber.stats(), { ageMs: HOUR });
  t.is(machine.untilScrub(), 7 * 24 - 1);
});

test('damage that a request finds brings the scrub forward to an hour after the last one', (t) => {
  const machine = new Machine().start();
  machine.command();
  machine.scrubber.damageFound();
  t.is(machine.untilScrub(), 1);
  t.is(machine.untilScrub(), 7 * 24);
});

test('a clock that was a year ahead does not delay the scrub by a year', (t) => {
  const machine = new Machine().start();
  machine.clock.skewMs = 365 * DAY;
  t.is(machine.untilScrub(), 0);
  machine.clock.skewMs = 0;
  t.is(machine.scrubber.stats().ageMs, 0);
  t.is(machine.untilScrub(), 0);
  machine.clock.skewMs = -HOUR;
  t.is(machine.untilScrub(), 7 * 24 + 1, 'a small correction starts no scrub');
});

test('an unreadable schedule starts a scrub', (t) => {
  const machine = new Machine();
  machine.store.storedMetadata.change([{ space: 'meta', name: 'scrub', bytes: Buffer.from('{"dueAtMs":"soon"}') }]);
  t.is(machine.start().starts, 1);
  t.is(machine.untilScrub(), 7 * 24);
});

test('a read error is not damage, and the scrub continues from there an hour later', (t) => {
  const machine = new Machine(3);
  machine.store.files = filesOf({}, machine.timeline);
  machine.store.onScan = () => (machine.store.failure = machine.store.scans.length === 2 ? new Error('EMFILE') : null);
  t.like(machine.start().command().at(-1), { phase: 'failed', reason: 'EMFILE', needsRecovery: false });
  t.is(machine.scrubber.stats().completedAtMs, 0);
  t.is(machine.untilScrub(), 1);
  t.deepEqual(machine.store.scans.slice(0, 3), ['', keyAt(511), keyAt(511)]);
  machine.store.files = filesOf({ a: new Error('EMFILE') }, machine.timeline);
  t.like(machine.command().at(-1), { phase: 'failed', reason: 'EMFILE', needsRecovery: false });
  t.deepEqual(machine.storeDamage, []);
});

test('a damaged table needs a full recovery, even after a compaction has removed it', (t) => {
  const machine = new Machine().start();
  machine.store.files = filesOf({ a: { bytes: 1, damage: 'a is wrong' } }, machine.timeline);
  const failed = { phase: 'failed', reason: 'a is wrong', needsRecovery: true };
  t.like(machine.command().at(-1), failed);
  machine.store.files = filesOf({}, machine.timeline);
  machine.timeline.advance(DAY);
  t.like(machine.command().at(-1), failed);
  t.like(machine.scrubber.stats(), { needsRecovery: true, completedAtMs: 0 });
  t.deepEqual(machine.storeDamage, ['The store is damaged: a is wrong.']);
});

test('a record without readable ballots needs a full recovery, and callers do not learn its key', (t) => {
  const machine = new Machine().start();
  machine.store.files = filesOf({}, machine.timeline);
  machine.store.failure = Object.assign(new Error('key "secret" is damaged'), { name: 'CodecError' });
  t.like(machine.command().at(-1), { needsRecovery: true, reason: 'the ballots of a record are unreadable' });
  t.deepEqual(machine.storeDamage, ['key "secret" is damaged']);
});

test('a running scrub reports the damage that another read has found', (t) => {
  const machine = new Machine().start();
  const steps: ScrubStep[] = [];
  machine.scrubber.scrub((step) => steps.push(step));
  machine.scrubber.storeDamageFound();
  t.like(steps.at(-1), { phase: 'failed', needsRecovery: true });
});

test('without a period, the scrubber stores nothing, draws no number and sets no timer', (t) => {
  const machine = new Machine(2, {});
  machine.store.metadata = () => t.fail('the schedule was read');
  t.is(machine.start().timeline.timers, 0);
  machine.damage(keyAt(1), true);
  t.like(machine.command().at(-1), { phase: 'done', left: 1 });
  t.is(machine.timeline.timers, 0);
  machine.scrubber.stop();
  t.deepEqual([machine.writes, machine.draws], [0, 0]);
});
