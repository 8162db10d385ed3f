/** The one place in which a node decides which replica coordinates a request, and which peers it asks first. */
import { coordinatorOrder } from '../../core/peers/slow-node.js';
import type { Ring } from '../../core/placement/ring.js';
import type { Clock } from '../../ports/clock.js';
import type { PeerClocks } from './peer-clocks.js';
import type { SlowNodeDetector } from './slow-node-detector.js';

/** How long a replica is passed over after it has failed a request. */
const AVOID_MS = 1_000;
/** Round-trip times are rounded down to a multiple of this, so that noise does not send all reads to one peer. */
export const DISTANCE_STEP_MS = 20;

/** The groups in which peers are asked, the best first. */
const TIERS = ['prompt', 'warming up', 'slow', 'unreachable'] as const;
type Tier = (typeof TIERS)[number];

interface Links {
  reachable(id: string): boolean;
  isCold(id: string): boolean;
  isStopping(id: string): boolean;
  readonly clocks: PeerClocks;
  readonly detector: SlowNodeDetector;
}

export class NodeRanking {
  readonly #failedAtMs = new Map<string, number>();
  /** The last change of the slow node: the nodes that it set aside or returned, and its monotonic time. */
  #change = { nodes: [] as readonly (string | undefined)[], atMs: -Infinity };

  constructor(
    private readonly links: Links,
    private readonly deps: {
      readonly self: string;
      readonly clock: Pick<Clock, 'monotonicMs'>;
      readonly ring: Pick<Ring, 'zones'>;
    },
  ) {}

  /** Whether a majority has set the node aside, which may be this one (docs/protocol.md rule 32). */
  isSetAside(id: string | undefined): boolean {
    return id !== undefined && id === this.links.detector.slowNode?.node;
  }

  slowNodeChanged(before: string | undefined): void {
    this.#change = { nodes: [before, this.links.detector.slowNode?.node], atMs: this.deps.clock.monotonicMs() };
  }

  /** Returns the monotonic time at which these replicas' keys changed their coordinator, if the last verdict moved them. */
  movedAtMs(replicas: readonly string[]): number {
    return this.#change.nodes.includes(replicas[0]) ? this.#change.atMs : -Infinity;
  }

  /** Whether work on these replicas that began at `startedMs` was probably coordinated by the node that is set aside. */
  beganAtSlowNode(replicas: readonly string[], startedMs: number): boolean {
    return this.isSetAside(replicas[0]) && startedMs < this.#change.atMs;
  }

  /** Returns the replica that coordinates the key's writes while all are reachable. */
  primary(replicas: readonly string[]): string {
    return coordinatorOrder(replicas, this.links.detector.slowNode?.node)[0]!;
  }

  /** Returns the first replica that may coordinate, and that the caller accepts (rule 25). */
  coordinator(replicas: readonly string[], accepts: (replica: string) => boolean = () => true): string | undefined {
    const isUsable = (id: string): boolean => (id === this.deps.self || this.#mayCoordinate(id)) && accepts(id);
    return coordinatorOrder(replicas, this.links.detector.slowNode?.node).find(isUsable);
  }

  /** Records that a peer has failed a forwarded request for a reason of its own, so that others coordinate. */
  failed(peer: string): void {
    this.#failedAtMs.set(peer, this.deps.clock.monotonicMs());
  }

  served(peer: string): void {
    this.#failedAtMs.delete(peer);
  }

  tierOf(id: string): Tier {
    const { links } = this;
    if (id !== this.deps.self && !links.reachable(id)) return 'unreachable';
    if (this.isSetAside(id) || id === links.detector.suspect?.node) return 'slow';
    return links.isCold(id) ? 'warming up' : 'prompt';
  }

  /** Sorts the peers in place by tier, then by distance, then this node's zone first. Equal ones keep their order. */
  bestFirst(peers: string[]): string[] {
    const { self, ring } = this.deps;
    const tier = (id: string): number => TIERS.indexOf(this.tierOf(id));
    const steps = (id: string): number => Math.floor(this.links.clocks.baseRoundTripMs(id) / DISTANCE_STEP_MS);
    const isRemote = (id: string): number => Number(ring.zones?.[id] !== ring.zones?.[self]);
    return peers.sort((a, b) => tier(a) - tier(b) || steps(a) - steps(b) || isRemote(a) - isRemote(b));
  }

  #mayCoordinate(peer: string): boolean {
    const hasFailed = this.deps.clock.monotonicMs() - (this.#failedAtMs.get(peer) ?? -Infinity) < AVOID_MS;
    return this.links.reachable(peer) && !this.links.isStopping(peer) && !hasFailed;
  }
}
