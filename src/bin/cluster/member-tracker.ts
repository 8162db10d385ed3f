/** Follows a cluster's members and their addresses by asking the nodes. */
import type { MemberAddress } from '../../core/members/rebalance-plan.js';

/** What one node says about the membership. */
export interface MembershipReply {
  readonly cluster: string;
  readonly node: string;
  readonly members: { readonly epoch: number; readonly addresses: Readonly<Record<string, MemberAddress>> };
  readonly peers: readonly { readonly id: string; readonly reachable: boolean }[];
}

interface TrackedMember extends MemberAddress {
  readonly id: string;
  /** The address at which this process reaches the member. */
  readonly route: string;
}

interface TrackedCluster<Reply> {
  /** The reply with the highest membership epoch so far. */
  readonly newest: Reply;
  /** Includes joining and leaving nodes. */
  readonly members: readonly TrackedMember[];
}

export class MemberTracker<Reply extends MembershipReply> {
  #known: TrackedCluster<Reply> | undefined;
  readonly #lastReplyByAddress = new Map<string, Reply>();

  /** `ask` resolves with undefined if nothing answers. `routesOf` lists the addresses to try, best first. */
  constructor(
    private readonly ask: (address: string) => Promise<Reply | undefined>,
    private readonly routesOf: (member: MemberAddress) => readonly string[],
  ) {}

  /**
   * Asks the seeds and the members. Keeps the last result while no node answers, so it is undefined only until the
   * first reply. Another cluster may take over an address, so only the cluster `name` can replace the known one.
   */
  async refresh(seeds: readonly string[], name?: string): Promise<TrackedCluster<Reply> | undefined> {
    const replies = new Map<string, Reply | undefined>();
    const unasked = (): string[] => [...new Set([...seeds, ...this.#routesToAsk()])].filter((one) => !replies.has(one));
    for (let addresses = unasked(); addresses.length > 0; addresses = unasked()) {
      const answers = await Promise.all(addresses.map((address) => this.ask(address)));
      for (const [index, reply] of answers.entries()) {
        replies.set(addresses[index]!, reply);
        if (reply !== undefined) this.#lastReplyByAddress.set(addresses[index]!, reply);
      }
      const received = [...replies.values()].filter((reply) => reply !== undefined);
      if (received.length > 0) this.#known = this.#merge(received, seeds, name);
    }
    return this.#known;
  }

  /** Leaves out the other routes of a member whose best route works. */
  #routesToAsk(): string[] {
    return (this.#known?.members ?? []).flatMap((member) => {
      const routes = this.routesOf(member);
      return this.#leadsTo(routes[0]!, this.#known!.newest.cluster, member.id) ? routes[0]! : routes;
    });
  }

  #merge(received: readonly Reply[], seeds: readonly string[], name: string | undefined): TrackedCluster<Reply> {
    const { cluster } = received.find((reply) => reply.cluster === name) ?? this.#known?.newest ?? received[0]!;
    // Within an epoch, prefer the best-connected node: one that was started but never added has its own list.
    const replies = received
      .filter((reply) => reply.cluster === cluster)
      .sort((a, b) => peersReached(b) - peersReached(a));
    const before = this.#known?.newest.cluster === cluster ? this.#known : undefined;
    const newest = [...replies, ...(before ? [before.newest] : [])].reduce((a, b) =>
      b.members.epoch > a.members.epoch ? b : a,
    );
    const members = Object.entries(newest.members.addresses).map(([id, listed]): TrackedMember => {
      const at = confirmedAddress(id, replies) ?? before?.members.find((member) => member.id === id) ?? listed;
      const routes = this.routesOf(at);
      // A seed, such as a tunnel, may reach a member whose own addresses do not.
      return { ...at, id, route: [...routes, ...seeds].find((one) => this.#leadsTo(one, cluster, id)) ?? routes[0]! };
    });
    return { newest, members: members.sort((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true })) };
  }

  #leadsTo(address: string, cluster: string, id: string): boolean {
    const reply = this.#lastReplyByAddress.get(address);
    return reply?.cluster === cluster && reply.node === id;
  }
}

function peersReached({ peers }: MembershipReply): number {
  return peers.filter(({ reachable }) => reachable).length;
}

/** A node moves without a new epoch, so only the node itself or a connected peer is sure to know its address. */
function confirmedAddress(id: string, replies: readonly MembershipReply[]): MemberAddress | undefined {
  const source =
    replies.find(({ node }) => node === id) ??
    replies.find(({ peers }) => peers.some((peer) => peer.id === id && peer.reachable));
  return source?.members.addresses[id];
}
