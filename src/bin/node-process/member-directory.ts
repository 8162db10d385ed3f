/**
 * Tracks the members and where they listen. A node is the authority on its own addresses, but an announced address
 * counts only once the node has answered there, because peers behind NAT reach it at another.
 *
 * members.json keeps what the cluster file may lack, for use before the store is open or when it is damaged.
 */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { backgroundSaver } from '../../adapters/disk/background-saver.js';
import { readIfExists } from '../../adapters/disk/private-files.js';
import { memberAddress, nodeNamed, type Topology } from '../../core/cluster-file/topology.js';
import type { Layout, MemberAddress } from '../../core/members/rebalance-plan.js';
import type { Log } from '../../ports/log.js';
import type { PeerAddresses } from '../../ports/peer-addresses.js';
import { layoutFromFile } from './initial-membership.js';

const MEMBERS_FILE = 'members.json';

interface MemberDirectoryOptions {
  readonly node: string;
  readonly folder: string;
  /** The cluster file with which the node started. */
  readonly topology: Topology;
  /** Reads the cluster file again. */
  readonly present: () => Topology;
  readonly log: Log;
  /** Called when a peer's addresses change. */
  readonly onMove: () => void;
}

interface SavedMembers {
  readonly layout?: Layout | undefined;
  readonly moved: readonly (readonly [string, MemberAddress])[];
}

export class MemberDirectory implements PeerAddresses {
  readonly own: MemberAddress;
  readonly #options: MemberDirectoryOptions;
  readonly #saveFile: (text: string) => void;
  readonly #announced = new Map<string, MemberAddress>();
  /** The peers that last answered at other addresses than their configured ones. */
  #moved = new Map<string, MemberAddress>();
  #layout: Layout | undefined;
  #topology: Topology;

  constructor(options: MemberDirectoryOptions) {
    this.#options = options;
    this.#topology = options.topology;
    this.#saveFile = backgroundSaver(join(options.folder, MEMBERS_FILE), options.log);
    this.own = memberAddress(nodeNamed(options.topology, options.node));
  }

  /** Reads members.json. The node can start without it, because its store and its peers have the same facts. */
  async load(): Promise<void> {
    const { folder, log } = this.#options;
    try {
      const text = (await readIfExists(join(folder, MEMBERS_FILE)))?.toString();
      if (text === undefined) return;
      const { checksum, ...saved } = JSON.parse(text) as SavedMembers & { readonly checksum: string };
      if (checksum !== checksumOf(saved)) throw new Error('its checksum is wrong');
      this.#moved = new Map(saved.moved);
      this.#layout = saved.layout;
    } catch (error) {
      log.warn({ error }, `${MEMBERS_FILE} cannot be read; using the cluster file`);
    }
  }

  /** The last known membership, which is the cluster file's until it changes. */
  get layout(): Layout {
    return this.#layout ?? layoutFromFile(this.#options.present());
  }

  recordLayout(layout: Layout): void {
    if (JSON.stringify(layout) === JSON.stringify(this.#layout)) return;
    this.#layout = layout;
    for (const known of [this.#moved, this.#announced])
      for (const peer of known.keys()) if (!Object.hasOwn(layout.addresses, peer)) known.delete(peer);
    this.#save();
    const peers = layout.nodes.filter((id) => id !== this.#options.node);
    if (peers.length > 0 && peers.every((id) => this.#listed(id) === undefined))
      this.#options.log.warn(
        { peers },
        'The cluster file lists no other member. Add them, or this node will not find the cluster after losing its disk',
      );
  }

  withCurrentAddresses(layout: Layout): Layout {
    const current = (id: string, stored: MemberAddress): MemberAddress =>
      id === this.#options.node ? this.own : (this.#moved.get(id) ?? this.#listed(id) ?? stored);
    const entries = Object.entries(layout.addresses).map(([id, stored]) => [id, current(id, stored)] as const);
    return { ...layout, addresses: Object.fromEntries(entries) };
  }

  candidates(peer: string, stored: MemberAddress | undefined): readonly string[] {
    const { node, present } = this.#options;
    this.#topology = present();
    const proxy = this.#topology.nodes.find(({ id }) => id === node)?.dial?.[peer];
    if (proxy !== undefined) return [proxy];
    const known = [this.#announced.get(peer), this.#moved.get(peer), this.#listed(peer) ?? stored];
    return [...new Set(known.flatMap((at) => at?.address ?? []))];
  }

  announced(peer: string, at: MemberAddress): void {
    this.#announced.set(peer, at);
  }

  reached(peer: string, stored: MemberAddress, address: string): void {
    const [before, configured] = [this.#moved.get(peer), this.#listed(peer) ?? stored];
    const at = [this.#announced.get(peer), before].find((one) => one?.address === address) ?? configured;
    if (isDeepStrictEqual(at, before ?? configured)) return;
    if (isDeepStrictEqual(at, configured)) this.#moved.delete(peer);
    else this.#moved.set(peer, at);
    this.#options.log.info({ peer, ...at }, 'The peer has new addresses');
    this.#save();
    this.#options.onMove();
  }

  #listed(id: string): MemberAddress | undefined {
    const node = this.#topology.nodes.find((one) => one.id === id);
    return node && memberAddress(node);
  }

  #save(): void {
    const saved: SavedMembers = { layout: this.#layout, moved: [...this.#moved] };
    this.#saveFile(JSON.stringify({ ...saved, checksum: checksumOf(saved) }));
  }
}

function checksumOf(saved: SavedMembers): string {
  return createHash('sha256').update(JSON.stringify(saved)).digest('hex');
}
