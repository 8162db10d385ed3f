/** Keeps a change stream open to every node, reconnecting after failures and following membership changes. */
import type { Ring } from '../../core/placement/ring.js';
import type { KeyChange } from '../../core/watch/change-history.js';
import {
  GapDetector,
  isLogOf,
  intersectsAllMajorities,
  type ChangeLogPositions,
} from '../../core/watch/gap-detection.js';
import type { ChangedRange, ChangeListener, ChangePage, ChangeTransport } from '../../ports/changes.js';
import type { Clock } from '../../ports/clock.js';
import { Stopwatch } from '../../ports/stopwatch.js';
import { FulcrumError, permanentRefusal } from '../../core/errors.js';
import type { NodePool } from '../nodes/node-pool.js';
import { IsolationProbe } from './isolation-probe.js';
import type { SharedReads } from './shared-reads.js';
import type { StreamPoller } from './stream-poller.js';
import { StreamRoutes } from './stream-routes.js';

interface Stream {
  readonly address: string;
  end: () => void;
  /** True once the node has reported the stream's starting position. */
  isOpen: boolean;
}

interface ChangeStreamsDeps {
  readonly transport: ChangeTransport;
  readonly clock: Clock;
  readonly nodes: Pick<NodePool, 'members' | 'ring'>;
  readonly reads: Pick<SharedReads, 'read'>;
  readonly poller: StreamPoller;
}

interface ChangeStreamsEvents {
  /** Reports changed keys. The list is empty if a node only reported its position. */
  changed(changes: readonly KeyChange[]): void;
  /** Called when enough streams are open that no later change can be missed. */
  begun(): void;
  /** Called when changes may have been missed and cannot be replayed. */
  broken(): void;
  /**
   * Called repeatedly while access is denied, or while the cluster works but this client can stream from too few nodes.
   */
  refused(reason: Error): void;
}

export class ChangeStreams {
  readonly #deps: ChangeStreamsDeps;
  readonly #range: ChangedRange;
  readonly #events: ChangeStreamsEvents;
  readonly #streams = new Map<string, Stream>();
  #gapDetector: GapDetector;
  #isEstablished = false;
  /** The membership for which all streams are open and have no gap. There is nothing to check while it is current. */
  #settledRing: Ring | undefined;
  readonly #routes = new StreamRoutes();
  #probe: IsolationProbe | undefined;
  #lastError: Error | undefined;
  /** Whether enough streams are open to see every write that reaches a majority of its replicas. */
  #isConnected = false;
  #sinceLastMessage: Stopwatch | undefined;

  /** @param known - the change log positions to resume from */
  constructor(
    deps: ChangeStreamsDeps,
    range: ChangedRange,
    known: ChangeLogPositions | undefined,
    events: ChangeStreamsEvents,
  ) {
    this.#deps = deps;
    this.#range = range;
    this.#events = events;
    this.#gapDetector = new GapDetector(known);
  }

  /** The position in each node's change log up to which all changes have been reported. */
  get positions(): ChangeLogPositions {
    return this.#gapDetector.positions;
  }

  /** The time since the last message that arrived while the watch was connected to enough nodes to miss no change. */
  get silentMs(): number | undefined {
    return this.#sinceLastMessage?.elapsedMs;
  }

  /** Whether all changes made before the streams were opened have been reported. */
  get isCaughtUp(): boolean {
    return this.#isEstablished && this.#gapDetector.isRead(this.#deps.nodes.ring.userReplicaSets);
  }

  /** Whether the watch has caught up, and enough nodes respond that it would hear of any further write. */
  get isLive(): boolean {
    // A stream to a node that has stopped responding looks open for much longer than the client's main connection.
    const responsive = this.#deps.nodes.members.filter(
      ({ id, pipe }) =>
        this.#isOpen(id) && (pipe?.address !== this.#streams.get(id)!.address || (pipe.open && !pipe.isSilent)),
    );
    return this.isCaughtUp && this.#overlapsEveryMajority((node) => responsive.some(({ id }) => id === node));
  }

  /** Opens a change stream to each node that has none, resuming at its last position. Runs again until `stop`. */
  start(): void {
    this.#deps.poller.add(this.#poll);
    const { members, ring } = this.#deps.nodes;
    for (const node of [...this.#streams.keys()]) if (members.every(({ id }) => id !== node)) this.#closeStream(node);
    const nowMs = this.#deps.clock.monotonicMs();
    // A connected node counts as reachable until opening its stream fails, because a busy process can be slow to open
    // streams.
    const unreachable = members
      .filter(({ id, pipe }) => !this.#isOpen(id) && (pipe?.open !== true || this.#routes.hasFailed(id)))
      .filter(({ pipe }) => pipe?.isDelayedByLookup !== true)
      .map(({ id }) => id);
    const hasTooFew = unreachable.length > 0 && !this.#overlapsEveryMajority((node) => !unreachable.includes(node));
    for (const member of members) {
      if (this.#streams.has(member.id)) continue;
      const address = this.#routes.addressOf(member, members, hasTooFew, nowMs);
      if (address !== undefined) this.#openStream(member.id, address);
    }
    this.#checkCoverage();
    if (hasTooFew) this.#checkIsolation(unreachable, nowMs);
    else this.#probe = undefined;
    if (this.#gapDetector.isComplete && members.every(({ id }) => this.#isOpen(id))) this.#settledRing = ring;
  }

  readonly #poll = (): void => {
    if (this.#settledRing !== this.#deps.nodes.ring) this.start();
  };

  stop(): void {
    this.#deps.poller.delete(this.#poll);
    for (const node of [...this.#streams.keys()]) this.#closeStream(node);
  }

  /** Discards the stored positions and restarts at the current end of each change log. */
  restart(): void {
    this.stop();
    this.#gapDetector = new GapDetector();
    this.#isEstablished = false;
    this.start();
  }

  #isOpen(node: string): boolean {
    return this.#streams.get(node)?.isOpen === true;
  }

  #overlapsEveryMajority(has: (node: string) => boolean): boolean {
    return intersectsAllMajorities(this.#deps.nodes.ring.userReplicaSets, has);
  }

  #checkIsolation(unreachable: readonly string[], nowMs: number): void {
    this.#probe ??= new IsolationProbe(this.#deps.reads, this.#range.from, nowMs);
    void this.#probe.poll(unreachable, nowMs);
    if (!this.#probe.isIsolated) return;
    // A stream that is still opening may yet succeed, because it could just be queued behind the streams of other
    // watches.
    const mayOpen = (node: string): boolean => this.#streams.has(node) && !this.#routes.keepsFailing(node);
    if (this.#overlapsEveryMajority((node) => !unreachable.includes(node) || mayOpen(node))) return;
    const message =
      `changes cannot be watched: this client cannot stream from ${unreachable.join(', ')} and would miss writes. ` +
      'Make those nodes reachable (connect without `discover: false`, or through `fulcrum balance`), or watch through ' +
      'the gateway. Then resume from the last cursor';
    this.#events.refused(permanentRefusal('UNAVAILABLE', message, this.#lastError));
  }

  #recordActivity(): void {
    this.#isConnected ||= this.#overlapsEveryMajority((node) => this.#isOpen(node));
    if (this.#isConnected) this.#sinceLastMessage = new Stopwatch(this.#deps.clock);
  }

  #openStream(node: string, address: string): void {
    const stream: Stream = { address, end: () => undefined, isOpen: false };
    this.#streams.set(node, stream);
    this.#gapDetector.asks(node);
    const isCurrent = (): boolean => this.#streams.get(node) === stream;
    const listener: ChangeListener = {
      page: (page) => {
        if (!isCurrent()) return;
        if (stream.isOpen) return this.#onPage(node, page);
        // The stream reached the wrong node, through a load balancer. Close it; the periodic check will reconnect.
        if (!isLogOf(page, node)) return this.#handleOpenFailure(node);
        stream.isOpen = true;
        this.#routes.opened(node, address);
        this.#handleStreamOpened(node, page);
      },
      ended: (reason, isDrained) => {
        if (!isCurrent()) return;
        if (isDrained === true) {
          this.#closeStream(node);
          return this.#openStream(node, address);
        }
        this.#lastError = reason;
        if (stream.isOpen) this.#closeStream(node);
        else this.#handleOpenFailure(node);
        if (isPermanent(reason)) this.#events.refused(reason);
      },
    };
    stream.end = this.#deps.transport.follow(address, this.#range, this.#gapDetector.positionOf(node), listener, node);
  }

  #handleOpenFailure(node: string): void {
    this.#routes.failed(node, this.#deps.clock.monotonicMs());
    this.#closeStream(node);
  }

  #closeStream(node: string): void {
    this.#isConnected = false;
    this.#settledRing = undefined;
    const stream = this.#streams.get(node);
    this.#streams.delete(node);
    stream?.end();
  }

  #handleStreamOpened(node: string, { log, position, end }: ChangePage): void {
    // If this node's change log has a gap, the missed changes must come from the other nodes. Reopen their streams to
    // learn how far their logs must be read.
    if (this.#gapDetector.opened(node, { log, position }, end)) {
      for (const other of [...this.#streams.keys()]) if (other !== node) this.#closeStream(other);
      this.start();
    } else this.#checkCoverage();
    this.#recordActivity();
    // Wake the watcher with an empty change list so that it sees the new position. An idle node would not wake it until
    // the next heartbeat.
    this.#events.changed([]);
  }

  #onPage(node: string, { changes, position }: ChangePage): void {
    this.#gapDetector.reached(node, position);
    this.#recordActivity();
    this.#events.changed(changes);
    if (!this.#gapDetector.isComplete) this.#checkCoverage();
  }

  #checkCoverage(): void {
    const verdict = this.#gapDetector.judge(this.#deps.nodes.ring.userReplicaSets);
    if (verdict === 'broken') this.#events.broken();
    else if (verdict === 'complete' && !this.#isEstablished) {
      this.#isEstablished = true;
      this.#events.begun();
    }
  }
}

/** Whether reopening the stream would fail in the same way. */
function isPermanent(reason: Error): boolean {
  return (
    reason instanceof FulcrumError && ['INVALID_ARGUMENT', 'UNAUTHENTICATED', 'PERMISSION_DENIED'].includes(reason.code)
  );
}
