/** Follows the log of every node of the cluster, and asks again where one ends or its node is new. */
import type { KeyChange } from '../../core/watch/change-history.js';
import { Coverage, isLogOf, type Places } from '../../core/watch/coverage.js';
import type { ChangedRange, ChangePage, ChangeTransport } from '../../ports/changes.js';
import type { Clock, Timer } from '../../ports/clock.js';
import { FulcrumError, refusedForGood } from '../../core/errors.js';
import { isUnknownCaller } from '../failures.js';
import type { Nodes } from '../nodes/nodes.js';

/** How often it is looked whether there are other nodes, and those asked again that could not be followed. */
const LOOK_MS = 500;
/** After so many looks it is certain that nodes are left out on purpose. */
const LOOKS_IN_VAIN_MAX = 10;

interface Stream {
  end: () => void;
  /** The node has said from where on it tells. */
  isOpen: boolean;
}

interface FollowedNodesParts {
  readonly transport: ChangeTransport;
  readonly clock: Clock;
  readonly nodes: Pick<Nodes, 'members' | 'ring'>;
}

interface FollowedNodesEvents {
  /** None: a node has told how far it is. */
  changed(changes: readonly KeyChange[]): void;
  /** Enough nodes are followed: from now on nothing is missed. */
  begun(): void;
  /** Something may have been missed for good. */
  broken(): void;
  /** The cluster takes this client for nobody, too few nodes may be asked, or none ever tells. */
  refused(reason: Error): void;
}

export class FollowedNodes {
  readonly #parts: FollowedNodesParts;
  readonly #range: ChangedRange;
  readonly #events: FollowedNodesEvents;
  readonly #streams = new Map<string, Stream>();
  #coverage: Coverage;
  #isBegun = false;
  #timer: Timer | undefined;
  #looksInVain = 0;

  /** @param known - the places of an earlier watch */
  constructor(parts: FollowedNodesParts, range: ChangedRange, known: Places | undefined, events: FollowedNodesEvents) {
    this.#parts = parts;
    this.#range = range;
    this.#events = events;
    this.#coverage = new Coverage(known);
  }

  /** Up to where everything that changed has been told. */
  get places(): Places {
    return this.#coverage.places;
  }

  /** Whether everything has been told that had changed when the nodes were asked. */
  get hasToldAll(): boolean {
    return this.#isBegun && this.#coverage.isRead(this.#parts.nodes.ring.callersHomes);
  }

  /** Asks every node that is not followed, from where it was left. */
  start(): void {
    this.#timer?.cancel();
    this.#timer = this.#parts.clock.setTimer(LOOK_MS, () => this.start());
    const { members } = this.#parts.nodes;
    for (const node of [...this.#streams.keys()]) if (members.every(({ id }) => id !== node)) this.#leave(node);
    for (const { id, pipe } of members)
      if (pipe !== undefined && !this.#streams.has(id)) this.#follow(id, pipe.address);
    this.#judge();
    this.#checkReach(members.filter(({ pipe }) => pipe === undefined).map(({ id }) => id));
  }

  stop(): void {
    this.#timer?.cancel();
    for (const node of [...this.#streams.keys()]) this.#leave(node);
  }

  /** Forgets what was missed: what changes from now on is what counts. */
  beginAnew(): void {
    this.stop();
    this.#coverage = new Coverage();
    this.#isBegun = false;
    this.start();
  }

  /** Nodes that this client does not use, as it was told to, can never be followed. */
  #checkReach(unused: readonly string[]): void {
    this.#looksInVain = unused.length === 0 || this.#isBegun ? 0 : this.#looksInVain + 1;
    if (this.#looksInVain < LOOKS_IN_VAIN_MAX) return;
    const message =
      `changes cannot be watched: this client does not use ${unused.join(', ')}, and a watch follows the nodes themselves. ` +
      'Connect without `discover: false`, or watch through the gateway';
    this.#events.refused(refusedForGood('UNAVAILABLE', message));
  }

  #follow(node: string, address: string): void {
    const stream: Stream = { end: () => undefined, isOpen: false };
    this.#streams.set(node, stream);
    this.#coverage.asks(node);
    const isCurrent = (): boolean => this.#streams.get(node) === stream;
    stream.end = this.#parts.transport.follow(address, this.#range, this.#coverage.placeOf(node), {
      page: (page) => {
        if (!isCurrent()) return;
        if (stream.isOpen) return this.#told(node, page);
        stream.isOpen = true;
        this.#opened(node, page);
      },
      ended: (reason) => {
        if (!isCurrent()) return;
        this.#streams.delete(node);
        if (isUnknownCaller(reason) || isSenseless(reason)) this.#events.refused(reason);
      },
    });
  }

  #leave(node: string): void {
    const stream = this.#streams.get(node);
    this.#streams.delete(node);
    stream?.end();
  }

  #opened(node: string, { log, position, end }: ChangePage): void {
    // A balancer has handed the stream to another node: it is asked again later, and may then lead here.
    if (!isLogOf({ log, position }, node)) return this.#leave(node);
    // After a break the others are asked how far they are, since what this node took in meanwhile is known from them.
    if (this.#coverage.opened(node, { log, position }, end)) {
      for (const other of [...this.#streams.keys()]) if (other !== node) this.#leave(other);
      this.start();
    } else this.#judge();
    // With nothing new in its log, this is all that the node says until its next beat.
    this.#events.changed([]);
  }

  #told(node: string, { changes, position }: ChangePage): void {
    this.#coverage.reached(node, position);
    this.#events.changed(changes);
    if (!this.#coverage.isComplete) this.#judge();
  }

  #judge(): void {
    const verdict = this.#coverage.judge(this.#parts.nodes.ring.callersHomes);
    if (verdict === 'broken') this.#events.broken();
    else if (verdict === 'whole' && !this.#isBegun) {
      this.#isBegun = true;
      this.#events.begun();
    }
  }
}

/** Whoever is asked never tells what changes. */
function isSenseless(reason: Error): boolean {
  return reason instanceof FulcrumError && reason.code === 'INVALID_ARGUMENT';
}
