/** The keys of the cluster in order, each once: the lists of so many nodes that none can be missing, merged. */
import { LIST_GRACE_MS, LISTED_AT_ONCE_MAX } from '../../core/defaults.js';
import { FulcrumError, refusedForNow } from '../../core/errors.js';
import { compareIn, restAfter, type KeyPage, type KeyRange } from '../../core/scan/key-range.js';
import { requiredReplicas, type Level } from '../../core/level.js';
import { ScanMerge, uncovered, type Candidate, type ScanMergeOptions } from '../../core/scan/scan-merge.js';
import type { Clock } from '../../ports/clock.js';
import { ListCall } from '../calls/calls.js';
import type { Engine } from '../calls/engine.js';
import type { NodePipe } from '../nodes/node-pipe.js';
import { checkTimeout, refuse } from '../calls/settings.js';
import { rangeOf, type RangeOptions } from './scan-options.js';

/** For whoever also wants keys that no majority has. */
interface StragglerOptions {
  /** How long a node is waited for once the others suffice, in milliseconds; 100 by default. */
  readonly graceMs?: number | undefined;
  /** Is told of each node without which the listing goes on, maybe more than once. */
  readonly onMissing?: ((node: string) => void) | undefined;
}

export interface ListKeysOptions extends RangeOptions, StragglerOptions {
  /** Time for each page of each node, retries included, in milliseconds. */
  readonly timeoutMs?: number | undefined;
  /** Records that one node is asked to look at in one request; 1000 by default. */
  readonly pageSize?: number | undefined;
}

export interface ListingParts {
  readonly engine: Engine;
  readonly clock: Clock;
}

/** Yields keys in byte order. Throws UNAVAILABLE once so many nodes are unreachable that a key could be missing. */
export async function* listKeys(
  parts: ListingParts,
  options: ListKeysOptions & { readonly timeoutMs: number },
): AsyncGenerator<readonly string[], void, undefined> {
  const { pageSize = LISTED_AT_ONCE_MAX } = options;
  if (!Number.isSafeInteger(pageSize) || pageSize < 1) refuse('pageSize must be a whole number of at least 1');
  const timeoutMs = checkTimeout('timeoutMs', options.timeoutMs);
  let range: KeyRange = rangeOf(options);
  let listing = new KeyListing(parts, range, 'QUORUM', options);
  while (!listing.isDone) {
    try {
      await listing.feed(pageSize, parts.engine.exactNow() + timeoutMs);
    } catch (error) {
      if (listing.through === undefined) throw error;
      // A node that hung may have used up the time in which those lost earlier could have been asked again.
      range = restAfter(range, listing.through);
      listing = new KeyListing(parts, range, 'QUORUM', options);
      continue;
    }
    const keys = listing.take(Infinity).map(({ key }) => key);
    if (keys.length > 0) yield keys;
  }
}

/** What ends a request for a page. */
interface Bounds {
  readonly deadlineMs: number;
  readonly signal: AbortSignal | undefined;
}

/** How long nodes take to hear of other members. */
const MEMBERS_HEARD_MS = 20;

/** A walk through the keys of a range, as far as the caller goes. */
export class KeyListing {
  #range: KeyRange;
  #pipes!: ReadonlyMap<string, NodePipe | undefined>;
  #homeSets!: readonly (readonly string[])[];
  #merge!: ScanMerge;
  /** Why a node gives no more. */
  #problems!: Map<string, Error>;
  /** The members under which everything since {@link #begin} was listed. */
  #epoch!: number;
  /** A node goes by other members: what it says cannot be put together with the rest. */
  #isOutdated = false;
  /** The key up to which everything was taken before {@link #begin}. */
  #before: string | undefined;
  /** The error of a listing that its caller gave up. */
  #aborted: FulcrumError | undefined;

  constructor(
    private readonly parts: ListingParts,
    range: KeyRange,
    private readonly level: Level,
    private readonly options: ScanMergeOptions & StragglerOptions = {},
  ) {
    this.#range = range;
    this.#begin();
    this.#leaveOutUnreachable();
  }

  get isDone(): boolean {
    return this.#merge.isDone;
  }

  /** The key up to which everything was taken or passed over; undefined: nothing was yet. */
  get through(): string | undefined {
    return this.#merge.through ?? this.#before;
  }

  /** The next candidates in order; fewer than `count` where a node must be asked first, or the range ends. */
  take(count: number): Candidate[] {
    const taken: Candidate[] = [];
    while (taken.length < count) {
      const next = this.#merge.next();
      if (next === undefined) break;
      taken.push(next);
    }
    return taken;
  }

  /** Asks the nodes of which nothing is left. Throws where a key could be missing from what the others say. */
  async feed(limit: number, deadlineMs: number, signal?: AbortSignal): Promise<void> {
    const wereAllThere = this.#problems.size === 0;
    await this.#askHungry(limit, { deadlineMs, signal });
    const isShort = !this.#isOutdated && this.#uncovered([]) !== undefined;
    // Nodes that were left out or lost earlier may answer now: only those that fail together are missing.
    if (isShort && !wereAllThere && this.parts.engine.now() < deadlineMs) {
      this.#begin(this.#merge.through);
      await this.#askHungry(limit, { deadlineMs, signal });
    }
    if (this.#isOutdated) return this.#goOnWithOthers(deadlineMs);
    const homes = this.#uncovered([]);
    if (homes !== undefined) throw incomplete(this.level, homes, this.#problems);
    for (const node of this.#problems.keys()) if (this.#pipes.has(node)) this.options.onMissing?.(node);
  }

  async #askHungry(limit: number, bounds: Bounds): Promise<void> {
    const asked = this.#merge.hungry;
    await this.#answered(
      asked,
      asked.map((node) => this.#ask(node, limit, bounds)),
    );
    if (this.#aborted !== undefined) throw this.#aborted;
  }

  /** Begins where everything before was taken, with the nodes that there are now. `through`: the last key that was. */
  #begin(through?: string): void {
    if (through !== undefined) {
      this.#before = through;
      this.#range = restAfter(this.#range, through);
    }
    const { nodes } = this.parts.engine;
    const { ring } = nodes;
    this.#epoch = nodes.membersEpoch;
    this.#isOutdated = false;
    this.#pipes = new Map(nodes.members.map(({ id, pipe }) => [id, pipe]));
    this.#homeSets = ring.callersHomes;
    this.#merge = new ScanMerge([...this.#pipes.keys()], this.#range, (key) => ring.homeReplicas(key), this.options);
    const leaving = this.#homeSets.flat().filter((home) => !this.#pipes.has(home));
    this.#problems = new Map(leaving.map((home) => [home, new Error('its keys are moving')]));
  }

  /** Members have changed on the way: what was listed and not taken yet is listed again. */
  async #goOnWithOthers(deadlineMs: number): Promise<void> {
    if (this.parts.engine.now() >= deadlineMs) throw stillChanging();
    await new Promise<void>((resolve) => this.parts.clock.setTimer(MEMBERS_HEARD_MS, resolve));
    this.#begin(this.#merge.through);
    this.#leaveOutUnreachable();
  }

  /** Home replicas of which too few are left, were these lost as well. */
  #uncovered(lost: Iterable<string>): readonly string[] | undefined {
    return uncovered(this.#homeSets, new Set([...this.#problems.keys(), ...lost]), this.level);
  }

  /** Nodes that are known to be gone are not waited for where the others suffice. */
  #leaveOutUnreachable(): void {
    const gone = [...this.#pipes].filter(([, pipe]) => pipe?.open !== true);
    if (this.#uncovered(gone.map(([node]) => node)) !== undefined) return;
    for (const [node, pipe] of gone)
      this.#lose(node, pipe?.problem ?? new Error('this client has no connection to it'));
  }

  /** Waits for everybody; but once the others suffice, for a straggler no longer than a grace. */
  #answered(nodes: readonly string[], answers: readonly Promise<void>[]): Promise<void> {
    const { graceMs = LIST_GRACE_MS } = this.options;
    const pending = new Set(nodes);
    const suffices = (): boolean => this.#isOutdated || this.#uncovered(pending) === undefined;
    return new Promise((resolve) => {
      const giveUp = (): void => {
        for (const node of pending) this.#lose(node, new Error('it took much longer than the others'));
        resolve();
      };
      let grace: { cancel(): void } | undefined;
      const check = (): void => {
        if (pending.size === 0) {
          grace?.cancel();
          resolve();
        } else if (grace === undefined && suffices()) grace = this.parts.clock.setTimer(graceMs, giveUp);
      };
      answers.forEach((answer, index) => {
        void answer.then(() => {
          pending.delete(nodes[index]!);
          check();
        });
      });
      check();
    });
  }

  /** Resolves also where it failed. A straggler may answer after the listing has begun anew: that is of another range. */
  async #ask(node: string, limit: number, bounds: Bounds): Promise<void> {
    const merge = this.#merge;
    const before = merge.throughOf(node);
    const range = before === undefined ? this.#range : restAfter(this.#range, before);
    try {
      const page = await this.#page(node, range, Math.min(limit, LISTED_AT_ONCE_MAX), bounds);
      if (merge !== this.#merge || this.#problems.has(node)) return;
      this.#checkProgress(before, page);
      merge.add(node, page);
    } catch (error) {
      if (merge !== this.#merge) return;
      const { code } = error as Partial<FulcrumError>;
      if (code === 'CONDITION_FAILED') return void (this.#isOutdated = true);
      if (code === 'ABORTED') this.#aborted = error as FulcrumError;
      this.#lose(node, error as Error);
    }
  }

  #page(node: string, range: KeyRange, limit: number, { deadlineMs, signal }: Bounds): Promise<KeyPage> {
    const pipe = this.#pipes.get(node);
    if (pipe === undefined) return Promise.reject(new Error('this client has no connection to it'));
    const whole = { members: this.#epoch, level: this.level };
    return new Promise((resolve, reject) => {
      this.parts.engine.start(new ListCall(deadlineMs, pipe, range, limit, whole, { resolve, reject }), signal);
    });
  }

  /** A page without keys is none the less a step; one that leads nowhere would be asked for again and again. */
  #checkProgress(before: string | undefined, { through }: KeyPage): void {
    if (through === null || before === undefined || compareIn(this.#range, through, before) > 0) return;
    throw new Error('it answered without having looked any further');
  }

  #lose(node: string, problem: Error): void {
    if (this.#problems.has(node)) return;
    this.#problems.set(node, problem);
    this.#merge.lose(node);
  }
}

function stillChanging(): FulcrumError {
  const message = 'keys cannot be listed now: the members of the cluster are changing. Nothing was changed; try again';
  return refusedForNow('UNAVAILABLE', message);
}

function incomplete(level: Level, homes: readonly string[], problems: ReadonlyMap<string, Error>): FulcrumError {
  const lost = homes.filter((node) => problems.has(node));
  const cause = problems.get(lost[0]!)!;
  const message =
    `keys cannot be listed at ${level}: ${[...problems.keys()].join(', ')} cannot be read, and keys whose home ` +
    `replicas are ${homes.join(', ')} could be missing (${cause.message}). Nothing was changed; when these nodes are ` +
    'back go on from the last cursor, or begin again';
  return new FulcrumError(
    {
      code: 'UNAVAILABLE',
      message,
      definite: true,
      missing: [...problems.keys()],
      required: requiredReplicas(level, homes.length),
      received: homes.length - lost.length,
      retryable: true,
      retryAfterMs: cause instanceof FulcrumError ? cause.retryAfterMs : undefined,
    },
    { cause },
  );
}
