/**
 * How far a watcher has followed the log of each node, and whether that leaves a gap.
 *
 * A write that a majority of its home replicas acknowledged is in the logs of all of these. Whoever has followed so many
 * logs without a break that every majority has one of them among it hears of every such write. A log that was followed
 * with a break (its node was started again, or has forgotten what is asked for) counts again once the others have been
 * read up to a moment after that break: what it took in during the break is known from them by then.
 */
import { majority } from '../level.js';

/** A place in one node's log. */
export interface LogPlace {
  /** Names the log: a node that was started again has another one. */
  readonly log: string;
  readonly position: number;
}

/** The log of one process. */
export function logOf(node: string, incarnation: string): string {
  return `${node}/${incarnation}`;
}

/** Whether a log is that of this node: behind one address there may be several. */
export function isLogOf({ log }: LogPlace, node: string): boolean {
  return log.startsWith(logOf(node, ''));
}

export function nodeOfLog({ log }: LogPlace): string {
  return log.slice(0, log.lastIndexOf('/'));
}

export type Places = ReadonlyMap<string, LogPlace>;

class FollowedLog {
  /** The place up to which everything has arrived; undefined: it was not followed yet. */
  place: LogPlace | undefined;
  /** Counted in openings: when it was followed last after a break. */
  brokenAt = 0;
  /** Whether nothing is missing up to its place. */
  isCovered = false;
  /** The opening at which it was asked how far its log reaches, and the answer. */
  askedAt = 0;
  end = 0;
  /** Everything that it had at this opening has arrived. */
  readUntil = 0;
}

export class Coverage {
  readonly #logs = new Map<string, FollowedLog>();
  #opening = 0;
  #hasBegun: boolean;

  /** @param known - the places of an earlier watcher; undefined: what changes from now on is what counts */
  constructor(known?: Places) {
    this.#hasBegun = known !== undefined;
    for (const [node, place] of known ?? []) Object.assign(this.#log(node), { place, isCovered: true });
  }

  /** The place from which this node is to be followed; undefined: from now on. */
  placeOf(node: string): LogPlace | undefined {
    return this.#logs.get(node)?.place;
  }

  /** This node is about to be asked. */
  asks(node: string): void {
    this.#opening += 1;
    this.#log(node).askedAt = this.#opening;
  }

  /**
   * A node begins to tell at this place, and its log reaches to `end` now. True: that is not where it was left, so that
   * the others must be asked again how far theirs reach.
   */
  opened(node: string, place: LogPlace, end: number): boolean {
    const log = this.#log(node);
    const isBreak = log.place?.log !== place.log || log.place.position !== place.position;
    log.end = end;
    log.place = place;
    if (isBreak) {
      log.isCovered = !this.#hasBegun;
      this.#opening += 1;
      log.brokenAt = this.#opening;
    }
    this.#noteRead(log);
    return isBreak && this.#hasBegun;
  }

  /** Everything up to this position has arrived from it. */
  reached(node: string, position: number): void {
    const log = this.#log(node);
    log.place = { log: log.place!.log, position };
    this.#noteRead(log);
  }

  /**
   * `whole`: no write that a majority has acknowledged is missing, or will be. `waiting`: too few nodes have been heard yet
   * to begin. `broken`: some may be missing for good, and only a look at what there is now can tell.
   */
  judge(homeSets: readonly (readonly string[])[]): 'whole' | 'waiting' | 'broken' {
    this.#mend(homeSets);
    const isWhole = meetsMajorities(homeSets, (node) => this.#logs.get(node)?.isCovered === true);
    if (!isWhole) return this.#hasBegun ? 'broken' : 'waiting';
    this.#hasBegun = true;
    return 'whole';
  }

  /** Whether no log is followed that does not count. */
  get isComplete(): boolean {
    return this.#hasBegun && [...this.#logs.values()].every(({ isCovered }) => isCovered);
  }

  /**
   * Whether every write has arrived that a majority had acknowledged when the logs were asked how far they reach: one log
   * of each majority has been read so far. A node that is away does not hold that up.
   */
  isRead(homeSets: readonly (readonly string[])[]): boolean {
    return meetsMajorities(homeSets, (node) => {
      const { isCovered, askedAt, readUntil } = this.#logs.get(node) ?? UNKNOWN;
      return isCovered && readUntil > 0 && readUntil === askedAt;
    });
  }

  /** The places from which a later watcher may go on. */
  get places(): Places {
    const covered = [...this.#logs].filter(([, { isCovered }]) => isCovered);
    return new Map(covered.map(([node, { place }]) => [node, place!]));
  }

  /** Logs count again whose breaks the others have made up for. */
  #mend(homeSets: readonly (readonly string[])[]): void {
    for (const [node, log] of this.#logs) {
      if (log.isCovered || log.place === undefined) continue;
      log.isCovered = meetsMajorities(homeSets, (other) => {
        const { isCovered, readUntil } = this.#logs.get(other) ?? UNKNOWN;
        return other !== node && isCovered && readUntil > log.brokenAt;
      });
    }
  }

  #noteRead(log: FollowedLog): void {
    if (log.place!.position >= log.end) log.readUntil = log.askedAt;
  }

  #log(node: string): FollowedLog {
    let log = this.#logs.get(node);
    if (log === undefined) this.#logs.set(node, (log = new FollowedLog()));
    return log;
  }
}

const UNKNOWN = new FollowedLog();

/** Whether every majority of each set has one of these nodes among it. */
export function meetsMajorities(homeSets: readonly (readonly string[])[], has: (node: string) => boolean): boolean {
  return homeSets.every((homes) => homes.filter((home) => !has(home)).length < majority(homes.length));
}
