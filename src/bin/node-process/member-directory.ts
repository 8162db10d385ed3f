/**
 * Tracks the members and where they listen. A node is the authority on its own addresses, but an announced address
 * counts only once the node has answered there, because peers behind NAT reach it at another.
 *
 * members.json keeps what the cluster file may lack, for use before the store is open or when it is damaged. While the
 * cluster file lacks a member, a copy beside it lets the node find its cluster after it has lost its data folder.
 */
import { createHash, createHmac } from 'node:crypto';
import { join, parse } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { backgroundSaver } from '../../adapters/disk/background-saver.js';
import { readIfExists } from '../../adapters/disk/private-files.js';
import { memberAddress, nodeNamed, type NodeTopology, type Topology } from '../../core/cluster-file/topology.js';
import type { Layout, MemberAddress } from '../../core/members/rebalance-plan.js';
import { zoneOf } from '../../core/placement/zones.js';
import type { Log } from '../../ports/log.js';
import type { PeerAddresses } from '../../ports/peer-addresses.js';
import { layoutFromFile } from './initial-membership.js';

const MEMBERS_FILE = 'members.json';

interface MemberDirectoryOptions {
  readonly node: string;
  readonly folder: string;
  readonly membersCopy: string;
  readonly secret: Uint8Array;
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

/** Returns the path of a node's copy of members.json, such as cluster.n1.members.json. */
export function membersCopyOf(clusterFile: string, node: string): string {
  const { dir, name } = parse(clusterFile);
  return join(dir, `${name}.${node}.${MEMBERS_FILE}`);
}

export class MemberDirectory implements PeerAddresses {
  readonly own: MemberAddress;
  readonly #options: MemberDirectoryOptions;
  readonly #saveFile: (text: string) => void;
  readonly #saveCopy: (text: string | undefined) => void;
  readonly #announced = new Map<string, MemberAddress>();
  /** The peers that last answered at other addresses than their configured ones. */
  #moved = new Map<string, MemberAddress>();
  #layout: Layout | undefined;
  #topology: Topology;
  #isSaved = false;

  constructor(options: MemberDirectoryOptions) {
    this.#options = options;
    this.#topology = options.topology;
    this.#saveFile = backgroundSaver(join(options.folder, MEMBERS_FILE), options.log);
    const warning = `Could not update ${options.membersCopy}. List all members in the cluster file, or this node may not find its cluster after losing its data folder`;
    this.#saveCopy = backgroundSaver(options.membersCopy, { error: (fields) => options.log.warn(fields, warning) });
    this.own = memberAddress(nodeNamed(options.topology, options.node));
  }

  /** Reads members.json or its copy. The node can start without them, because its store and its peers have the facts. */
  async load(): Promise<void> {
    const { folder, membersCopy, log } = this.#options;
    let saved = await this.#read(join(folder, MEMBERS_FILE), checksumOf);
    if (saved?.layout === undefined) {
      const copy = await this.#read(membersCopy, this.#copyChecksumOf);
      const members = this.#unlisted(copy?.layout);
      if (members.length > 0) {
        saved = copy;
        log.warn(
          { members },
          `The node also looks for the members saved in ${membersCopy}. To start a new cluster instead, stop the node and delete that file and the data folder`,
        );
      }
    }
    this.#moved = new Map(saved?.moved);
    this.#layout = saved?.layout;
  }

  /** Adds the last known members, so that a node with an empty store does not found a cluster without them. */
  withSavedMembers(topology: Topology): Topology {
    const layout = this.#layout;
    const unlisted = this.#unlisted(layout, topology);
    if (layout === undefined || unlisted.length === 0) return topology;
    const added = unlisted.map((id): NodeTopology => {
      const { address, clients, http } = layout.addresses[id]!;
      return { id, address, advertise: clients, http, folder: id };
    });
    const nodes = [...topology.nodes, ...added];
    const hasZones = nodes.every(({ id }) => zoneOf(layout.zones, id) !== undefined);
    const zoned = nodes.map((node) => ({ ...node, zone: hasZones ? zoneOf(layout.zones, node.id) : undefined }));
    return { ...topology, replicas: layout.replicas, nodes: zoned };
  }

  /** The last known membership, which is the cluster file's until it changes. */
  get layout(): Layout {
    return this.#layout ?? layoutFromFile(this.#options.present());
  }

  recordLayout(layout: Layout): void {
    // The first call always saves, because the cluster file or the secret may have changed since the last start.
    if (this.#isSaved && JSON.stringify(layout) === JSON.stringify(this.#layout)) return;
    this.#layout = layout;
    this.#isSaved = true;
    for (const known of [this.#moved, this.#announced])
      for (const peer of known.keys()) if (!Object.hasOwn(layout.addresses, peer)) known.delete(peer);
    this.#save();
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
    const needsCopy = this.#unlisted(this.#layout).length > 0;
    this.#saveCopy(needsCopy ? JSON.stringify({ ...saved, checksum: this.#copyChecksumOf(saved) }) : undefined);
  }

  #unlisted(layout: Layout | undefined, { nodes } = this.#options.present()): string[] {
    return Object.keys(layout?.addresses ?? {}).filter((member) => nodes.every(({ id }) => id !== member));
  }

  async #read(file: string, checksumFor: typeof checksumOf): Promise<SavedMembers | undefined> {
    try {
      const text = (await readIfExists(file))?.toString();
      if (text === undefined) return undefined;
      const { checksum, ...saved } = JSON.parse(text) as SavedMembers & { readonly checksum: string };
      if (checksum !== checksumFor(saved)) throw new Error('it is damaged, or belongs to another cluster');
      return saved;
    } catch (error) {
      this.#options.log.warn({ error }, `${file} cannot be read, and is ignored`);
      return undefined;
    }
  }

  /** The copy outlives its cluster, and must not apply to one with another name or secret. */
  readonly #copyChecksumOf = (saved: SavedMembers): string => {
    const { secret, topology } = this.#options;
    return createHmac('sha256', secret)
      .update(JSON.stringify([topology.name, saved]))
      .digest('hex');
  };
}

function checksumOf(saved: SavedMembers): string {
  return createHash('sha256').update(JSON.stringify(saved)).digest('hex');
}
