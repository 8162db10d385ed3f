/** Chooses the nodes that a range read asks: as few as cover every replica set at the requested level. */
import { requiredReplicas, type Level } from '../../core/level.js';
import type { Ring } from '../../core/placement/ring.js';

/** Choices are cached per combination of usable nodes and level. The cache is cleared at this size. */
const CHOICES_MAX = 64;

export interface ReplicaChoice {
  /** The nodes to ask, the coordinator first. */
  readonly asked: readonly string[];
  /** The nodes to ask as well if one of `asked` fails or is slow. */
  readonly spares: readonly string[];
  /** The members that cannot be asked. */
  readonly missing: readonly string[];
  /** True if every asked node replicates every key, so that equal digests prove agreement. */
  readonly isMirrored: boolean;
  /** A replica set that has too few usable replicas for the level, if there is one. */
  readonly short: readonly string[] | undefined;
  /** Returns a replica set that has too few replicas among `nodes` for the level, or undefined if there is none. */
  readonly findUncovered: (nodes: readonly string[]) => readonly string[] | undefined;
}

export class ReplicaChooser {
  readonly #choices = new Map<string, ReplicaChoice>();

  constructor(private readonly ring: Ring) {}

  /**
   * Returns the same choice for as long as the usable nodes stay the same, so that remembered spans stay usable.
   * @param usable - The coordinator, then its reachable peers in order of preference.
   * @param asksAll - Ask every usable node, to find keys that only a minority holds.
   */
  choose(usable: readonly string[], level: Level, asksAll: boolean): ReplicaChoice {
    const name = `${this.ring.version} ${level} ${asksAll} ${usable.join(' ')}`;
    let choice = this.#choices.get(name);
    if (choice === undefined) {
      if (this.#choices.size >= CHOICES_MAX) this.#choices.clear();
      this.#choices.set(name, (choice = choiceOf(this.ring, usable, level, asksAll)));
    }
    return choice;
  }
}

function choiceOf(ring: Ring, usable: readonly string[], level: Level, asksAll: boolean): ReplicaChoice {
  const sets = ring.userReplicaSets;
  const countIn = (replicas: readonly string[], nodes: readonly string[]): number =>
    replicas.filter((node) => nodes.includes(node)).length;
  const findUncovered: ReplicaChoice['findUncovered'] = (nodes) =>
    sets.find((replicas) => countIn(replicas, nodes) < requiredReplicas(level, replicas.length));
  let asked = usable;
  for (const node of asksAll ? [] : usable.slice(1).reverse()) {
    const others = asked.filter((other) => other !== node);
    if (findUncovered(others) === undefined) asked = others;
  }
  return {
    asked,
    spares: usable.filter((node) => !asked.includes(node)),
    missing: ring.nodes.filter((node) => !usable.includes(node)),
    isMirrored: sets.every((replicas) => countIn(replicas, asked) === asked.length),
    short: findUncovered(usable),
    findUncovered,
  };
}
