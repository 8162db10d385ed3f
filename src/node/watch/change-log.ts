/**
 * Streams this node's committed key changes to watchers. History is recorded from the first subscription on. A watcher
 * that applies backpressure keeps only a position in the shared history, so it needs no buffer.
 */
import {
  CHANGE_BATCH_MAX,
  CHANGE_HISTORY_BYTES_MAX,
  WATCH_HEARTBEAT_MS,
  WATCH_BATCH_DELAY_MS,
} from '../../core/defaults.js';
import { isNoBallot, type ProcessId } from '../../core/register/ballot.js';
import { isInRange, publicRange } from '../../core/scan/key-range.js';
import { ChangeHistory, type ChangesAfter, type KeyChange } from '../../core/watch/change-history.js';
import { changeLogId } from '../../core/watch/gap-detection.js';
import { RangeIndex } from '../../core/watch/range-index.js';
import type {
  ChangedRange,
  ChangePage,
  ChangeSource,
  ChangeSubscriber,
  ChangeSubscription,
} from '../../ports/changes.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { StoreBatch, StoreChange } from '../../ports/store.js';

/** Up-to-date watchers of the same key ranges, which share each page of new changes. */
interface WatcherGroup {
  readonly followed: Set<Subscription>;
  /** The functions that remove the group's ranges from the index. */
  readonly removals: (() => void)[];
  /** Whether these watchers have been sent any changes since the last heartbeat. */
  isTold: boolean;
  /** The last position that these watchers were sent. */
  position: number;
  /** Spreads the heartbeats of many groups over the rounds. */
  readonly turn: number;
}

interface Subscription {
  readonly follower: ChangeSubscriber;
  /** The follower's ranges without the reserved keys. */
  readonly ranges: readonly ChangedRange[];
  readonly name: string;
  position: number;
  isOver: boolean;
}

/** For each this many watchers, heartbeats are one round further apart, so that idle watchers do not slow writes. */
const HEARTBEATS_PER_ROUND = 1_000;
/** Keeps the pause between heartbeats below 60 s, after which nginx by default closes a silent stream. */
const ROUNDS_PER_HEARTBEAT_MAX = 10;
const FELL_BEHIND = 'this watcher fell behind the retained change history: start a new watch';

export class ChangeLog implements ChangeSource {
  readonly #logId: string;
  readonly #clock: Clock;
  readonly #history: ChangeHistory;
  readonly #subscriptions = new Set<Subscription>();
  readonly #groups = new Map<string, WatcherGroup>();
  readonly #groupsByRange = new RangeIndex<WatcherGroup>();
  /** The position in the history that all groups have reached. */
  #position = 0;
  #groupsCreated = 0;
  #heartbeatRound = 0;
  #isRecordingHistory = false;
  #notifyTimer: Timer | undefined;
  #heartbeatTimer: Timer | undefined;

  constructor({ node, incarnation }: ProcessId, clock: Clock, memoryScale = 1) {
    this.#history = new ChangeHistory(CHANGE_HISTORY_BYTES_MAX * memoryScale);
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
      this.#notifyTimer ??= this.#clock.setTimer(WATCH_BATCH_DELAY_MS, () => this.#notifyGroups());
  };

  follow(follower: ChangeSubscriber): ChangeSubscription {
    this.#isRecordingHistory = true;
    this.#heartbeatTimer ??= this.#clock.setTimer(WATCH_HEARTBEAT_MS, () => this.#sendHeartbeats());
    const { since } = follower;
    const reaches = since?.log === this.#logId && this.#history.reaches(since.position);
    const position = reaches ? since.position : this.#history.end;
    const ranges = follower.ranges.flatMap((range) => publicRange({ ...range, reverse: false }) ?? []);
    const followed: Subscription = { follower, ranges, name: JSON.stringify(ranges), position, isOver: false };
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
    const isAsked = (key: string): boolean => followed.ranges.some((range) => isInRange(key, range));
    while (followed.position < this.#history.end) {
      if (followed.isOver) return;
      if (!this.#history.reaches(followed.position)) return followed.follower.end(FELL_BEHIND);
      const page = this.#history.after(followed.position, CHANGE_BATCH_MAX, isAsked);
      if (!this.#send(followed, page)) return;
    }
    this.#join(followed);
  }

  #join(followed: Subscription): void {
    const { name, isOver } = followed;
    if (isOver) return;
    // This watcher already has the changes that the groups are waiting for.
    this.#notifyGroups();
    (this.#groups.get(name) ?? this.#addGroup(followed)).followed.add(followed);
  }

  #addGroup({ name, ranges, position }: Subscription): WatcherGroup {
    const turn = (this.#groupsCreated += 1);
    const group: WatcherGroup = { followed: new Set(), removals: [], isTold: false, position, turn };
    for (const range of ranges) group.removals.push(this.#groupsByRange.add(range, group));
    this.#groups.set(name, group);
    return group;
  }

  #leave(followed: Subscription): void {
    const group = this.#groups.get(followed.name);
    if (group?.followed.delete(followed) !== true || group.followed.size > 0) return;
    this.#groups.delete(followed.name);
    for (const remove of group.removals) remove();
  }

  /** Sends each new change to the groups that watch its key. Other groups cost nothing. */
  #notifyGroups(): void {
    this.#notifyTimer?.cancel();
    this.#notifyTimer = undefined;
    const isWatched = (key: string): boolean => this.#groupsByRange.valuesAt(key).length > 0;
    while (this.#position < this.#history.end && this.#groups.size > 0) {
      const { changes, position } = this.#history.after(this.#position, CHANGE_BATCH_MAX, isWatched);
      this.#position = position;
      const changesByGroup = new Map<WatcherGroup, KeyChange[]>();
      for (const change of changes)
        for (const group of this.#groupsByRange.valuesAt(change.key))
          changesByGroup.getOrInsert(group, []).push(change);
      for (const [group, own] of changesByGroup) this.#sendToGroup(group, { changes: own, position });
    }
    this.#position = this.#history.end;
  }

  #sendToGroup(group: WatcherGroup, page: ChangesAfter): void {
    group.isTold = true;
    group.position = page.position;
    const fullPage = this.#pageOf(page);
    for (const followed of [...group.followed]) {
      followed.position = page.position;
      if (!followed.follower.take(fullPage)) this.#leave(followed);
    }
  }

  /** Sends idle watchers the current position, so that their resume point stays within the retained history. */
  #sendHeartbeats(): void {
    this.#heartbeatTimer = this.#clock.setTimer(WATCH_HEARTBEAT_MS, () => this.#sendHeartbeats());
    this.#notifyGroups();
    this.#heartbeatRound += 1;
    const rounds = Math.min(Math.ceil(this.#subscriptions.size / HEARTBEATS_PER_ROUND), ROUNDS_PER_HEARTBEAT_MAX);
    for (const group of [...this.#groups.values()]) {
      const isTurn = (this.#heartbeatRound + group.turn) % rounds === 0;
      if (!group.isTold && (isTurn || this.#history.isNearEviction(group.position)))
        this.#sendToGroup(group, { changes: [], position: this.#position });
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
