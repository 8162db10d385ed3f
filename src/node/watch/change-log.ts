/**
 * Streams this node's committed key changes to watchers. History is recorded from the first subscription on. A watcher
 * that applies backpressure keeps only a position in the shared history, so it needs no buffer.
 */
import { CHANGED_KEYS_MAX, CHANGE_BATCH_MAX, WATCH_HEARTBEAT_MS, WATCH_BATCH_DELAY_MS } from '../../core/defaults.js';
import { isNoBallot, type ProcessId } from '../../core/register/ballot.js';
import { compareKeys, publicRange } from '../../core/scan/key-range.js';
import { ChangeHistory, type ChangesAfter } from '../../core/watch/change-history.js';
import { changeLogId } from '../../core/watch/gap-detection.js';
import type {
  ChangedRange,
  ChangePage,
  ChangeSource,
  ChangeSubscriber,
  ChangeSubscription,
} from '../../ports/changes.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { StoreBatch, StoreChange } from '../../ports/store.js';

/** Up-to-date watchers of the same key ranges. New changes are read once per group. */
interface WatcherGroup {
  readonly isAsked: (key: string) => boolean;
  readonly followed: Set<Subscription>;
  /** The position in the change history that this group of watchers has reached. */
  position: number;
  /** Whether these watchers have been sent any changes since the last heartbeat. */
  isTold: boolean;
}

interface Subscription {
  readonly follower: ChangeSubscriber;
  readonly name: string;
  position: number;
  isOver: boolean;
}

const FELL_BEHIND = 'this watcher fell behind the retained change history: start a new watch';

export class ChangeLog implements ChangeSource {
  readonly #logId: string;
  readonly #clock: Clock;
  readonly #history = new ChangeHistory(CHANGED_KEYS_MAX);
  readonly #subscriptions = new Set<Subscription>();
  readonly #groups = new Map<string, WatcherGroup>();
  #isRecordingHistory = false;
  #notifyTimer: Timer | undefined;
  #heartbeatTimer: Timer | undefined;

  constructor({ node, incarnation }: ProcessId, clock: Clock) {
    this.#logId = changeLogId(node, incarnation);
    this.#clock = clock;
  }

  /** Records the changes of a batch that has become durable in the WAL. */
  readonly took = ({ frames = [], records }: StoreBatch): void => {
    if (!this.#isRecordingHistory) return;
    const before = this.#history.end;
    for (const { changes } of frames) for (const change of changes) this.#add(change);
    for (const change of records) this.#add(change);
    if (this.#history.end > before && this.#groups.size > 0)
      this.#notifyTimer ??= this.#clock.setTimer(WATCH_BATCH_DELAY_MS, () => this.#notifyAll());
  };

  follow(follower: ChangeSubscriber): ChangeSubscription {
    this.#isRecordingHistory = true;
    this.#heartbeatTimer ??= this.#clock.setTimer(WATCH_HEARTBEAT_MS, () => this.#sendHeartbeats());
    const { since } = follower;
    const reaches = since?.log === this.#logId && this.#history.reaches(since.position);
    const position = reaches ? since.position : this.#history.end;
    const name = JSON.stringify(follower.ranges);
    const followed: Subscription = { follower, name, position, isOver: false };
    this.#subscriptions.add(followed);
    if (this.#send(followed, { changes: [], position })) this.#catchUp(followed);
    return {
      resume: () => this.#catchUp(followed),
      stop: () => {
        followed.isOver = true;
        this.#subscriptions.delete(followed);
        this.#leave(followed);
      },
    };
  }

  stop(): void {
    this.#notifyTimer?.cancel();
    this.#heartbeatTimer?.cancel();
    for (const { follower } of [...this.#subscriptions]) follower.end('the node is stopping');
  }

  #add({ key, record, keepsValue, events }: StoreChange): void {
    if (record === null || keepsValue === true || isNoBallot(record.accepted)) return;
    this.#history.add(key, record.accepted, record.state?.hasValue !== true, events);
  }

  /** Sends history to a lagging watcher until it catches up or applies backpressure. */
  #catchUp(followed: Subscription): void {
    const isAsked = keyFilter(followed.follower.ranges);
    while (followed.position < this.#history.end) {
      if (followed.isOver) return;
      if (!this.#history.reaches(followed.position)) return followed.follower.end(FELL_BEHIND);
      const page = this.#history.after(followed.position, CHANGE_BATCH_MAX, isAsked);
      if (!this.#send(followed, page)) return;
    }
    this.#join(followed);
  }

  #join(followed: Subscription): void {
    const { name, follower, isOver } = followed;
    if (isOver) return;
    // Send pending changes to the existing group of watchers before joining it. Sending deletes the group if all its
    // watchers apply backpressure, so look it up again afterwards.
    const existing = this.#groups.get(name);
    if (existing !== undefined) this.#notify(existing);
    let group = this.#groups.get(name);
    if (group === undefined) {
      group = { isAsked: keyFilter(follower.ranges), followed: new Set(), position: this.#history.end, isTold: false };
      this.#groups.set(name, group);
    }
    group.followed.add(followed);
  }

  #leave(followed: Subscription): void {
    const group = this.#groups.get(followed.name);
    if (group?.followed.delete(followed) === true && group.followed.size === 0) this.#groups.delete(followed.name);
  }

  #notifyAll(): void {
    this.#notifyTimer = undefined;
    for (const group of [...this.#groups.values()]) this.#notify(group);
  }

  #notify(group: WatcherGroup): void {
    const { isAsked } = group;
    while (group.position < this.#history.end) {
      const page = this.#history.after(group.position, CHANGE_BATCH_MAX, isAsked);
      group.position = page.position;
      if (page.changes.length > 0) this.#sendToGroup(group, page);
    }
  }

  #sendToGroup(group: WatcherGroup, page: ChangesAfter): void {
    group.isTold = true;
    const fullPage = this.#pageOf(page);
    for (const followed of [...group.followed]) {
      followed.position = page.position;
      if (!followed.follower.take(fullPage)) this.#leave(followed);
    }
  }

  /** Sends idle watchers the current position, so that their resume point stays within the retained history. */
  #sendHeartbeats(): void {
    this.#heartbeatTimer = this.#clock.setTimer(WATCH_HEARTBEAT_MS, () => this.#sendHeartbeats());
    for (const group of [...this.#groups.values()]) {
      this.#notify(group);
      if (!group.isTold) this.#sendToGroup(group, { changes: [], position: group.position });
      group.isTold = false;
    }
  }

  #send(followed: Subscription, page: ChangesAfter): boolean {
    followed.position = page.position;
    return followed.follower.take(this.#pageOf(page));
  }

  #pageOf({ changes, position }: ChangesAfter): ChangePage {
    return { log: this.#logId, position, changes, end: this.#history.end };
  }
}

/** Returns a predicate that matches the keys in these ranges, excluding reserved keys. */
function keyFilter(ranges: readonly ChangedRange[]): (key: string) => boolean {
  const open = ranges.map((range) => publicRange({ ...range, reverse: false })).filter((range) => range !== undefined);
  return (key) => open.some(({ from, to }) => compareKeys(key, from) >= 0 && (to === '' || compareKeys(key, to) < 0));
}
