/**
 * Tracks a watcher's position in each node's change log, and detects whether it may have missed a write.
 *
 * A write acknowledged by a majority appears in those nodes' logs, so a watcher misses nothing while its gap-free logs
 * intersect every majority. A log with a gap (after a restart or eviction) counts again once the other logs have been
 * read past the time of the gap.
 */
import { majority } from '../level.js';

/** A position in one node's change log. */
export interface ChangeLogPosition {
  /** The change log's id, which changes when the node restarts. */
  readonly log: string;
  readonly position: number;
}

/** Returns the id of a process's change log. */
export function changeLogId(node: string, incarnation: string): string {
  return `${node}/${incarnation}`;
}

/** Whether the log belongs to this node. One address, such as a load balancer's, may lead to several nodes. */
export function isLogOf({ log }: ChangeLogPosition, node: string): boolean {
  return log.startsWith(changeLogId(node, ''));
}

export function nodeOfLog({ log }: ChangeLogPosition): string {
  return log.slice(0, log.lastIndexOf('/'));
}

export type ChangeLogPositions = ReadonlyMap<string, ChangeLogPosition>;

class FollowedLog {
  /** The position up to which changes were received; undefined before the first subscription. */
  position: ChangeLogPosition | undefined;
  /** The logical time (`#logicalTime`) at which the log was last resumed after a gap. */
  brokenAt = 0;
  /** Whether no change up to `position` is missing. */
  isCovered = false;
  /** The logical time of the latest subscription request to this node. */
  askedAt = 0;
  end = 0;
  /** All changes that the log held at this logical time have been received. */
  readUntil = 0;
}

export class GapDetector {
  readonly #logs = new Map<string, FollowedLog>();
  #logicalTime = 0;
  #hasBegun: boolean;

  /** @param known - the positions to resume from; omit to watch only future changes */
  constructor(known?: ChangeLogPositions) {
    this.#hasBegun = known !== undefined;
    for (const [node, position] of known ?? []) Object.assign(this.#followedLogOf(node), { position, isCovered: true });
  }

  /** Returns the position at which to resume a node's log, or undefined to start at its end. */
  positionOf(node: string): ChangeLogPosition | undefined {
    return this.#logs.get(node)?.position;
  }

  /** Records that a subscription request is about to be sent to the node. */
  asks(node: string): void {
    this.#logicalTime += 1;
    this.#followedLogOf(node).askedAt = this.#logicalTime;
  }

  /**
   * Records that a node's stream starts at `position` and its log currently ends at `end`. Returns true if this leaves
   * a gap; the caller must then request the other logs' end positions again.
   */
  opened(node: string, position: ChangeLogPosition, end: number): boolean {
    const log = this.#followedLogOf(node);
    const isBreak = log.position?.log !== position.log || log.position.position !== position.position;
    log.end = end;
    log.position = position;
    if (isBreak) {
      log.isCovered = !this.#hasBegun;
      this.#logicalTime += 1;
      log.brokenAt = this.#logicalTime;
    }
    this.#recordRead(log);
    return isBreak && this.#hasBegun;
  }

  /** Records that the node's changes up to `position` have been received. */
  reached(node: string, position: number): void {
    const log = this.#followedLogOf(node);
    log.position = { log: log.position!.log, position };
    this.#recordRead(log);
  }

  /**
   * Returns `complete` if no majority-acknowledged write can be missed, `waiting` if too few nodes have responded to
   * start, or `broken` if writes may have been missed and the watcher must rescan.
   */
  judge(replicaSets: readonly (readonly string[])[]): 'complete' | 'waiting' | 'broken' {
    this.#closeGaps(replicaSets);
    const isComplete = intersectsAllMajorities(replicaSets, (node) => this.#logs.get(node)?.isCovered === true);
    if (!isComplete) return this.#hasBegun ? 'broken' : 'waiting';
    this.#hasBegun = true;
    return 'complete';
  }

  /** Whether the watch has started and other nodes' change logs have made up for every gap in a node's log. */
  get isComplete(): boolean {
    return this.#hasBegun && [...this.#logs.values()].every(({ isCovered }) => isCovered);
  }

  /**
   * Whether the watcher has received every write that a majority had acknowledged when it subscribed. One log from
   * every majority is enough, so a node that is down does not delay this.
   */
  isRead(replicaSets: readonly (readonly string[])[]): boolean {
    return intersectsAllMajorities(replicaSets, (node) => {
      const { isCovered, askedAt, readUntil } = this.#logs.get(node) ?? UNFOLLOWED_LOG;
      return isCovered && readUntil > 0 && readUntil === askedAt;
    });
  }

  /** The positions from which a later watcher can resume. */
  get positions(): ChangeLogPositions {
    const covered = [...this.#logs].filter(([, { isCovered }]) => isCovered);
    return new Map(covered.map(([node, { position }]) => [node, position!]));
  }

  /**
   * Treats a change log with a gap as complete again once enough other nodes' logs have been read past the time of the
   * gap.
   */
  #closeGaps(replicaSets: readonly (readonly string[])[]): void {
    for (const [node, log] of this.#logs) {
      if (log.isCovered || log.position === undefined) continue;
      log.isCovered = intersectsAllMajorities(replicaSets, (other) => {
        const { isCovered, readUntil } = this.#logs.get(other) ?? UNFOLLOWED_LOG;
        return other !== node && isCovered && readUntil > log.brokenAt;
      });
    }
  }

  #recordRead(log: FollowedLog): void {
    if (log.position!.position >= log.end) log.readUntil = log.askedAt;
  }

  #followedLogOf(node: string): FollowedLog {
    let log = this.#logs.get(node);
    if (log === undefined) this.#logs.set(node, (log = new FollowedLog()));
    return log;
  }
}

const UNFOLLOWED_LOG = new FollowedLog();

/** Whether the nodes that match `has` intersect every majority of every replica set. */
export function intersectsAllMajorities(
  replicaSets: readonly (readonly string[])[],
  has: (node: string) => boolean,
): boolean {
  return replicaSets.every(
    (replicas) => replicas.filter((replica) => !has(replica)).length < majority(replicas.length),
  );
}
