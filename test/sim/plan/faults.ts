/** Injects each of a plan's faults after the specified number of client operations. */
import type { MemberChange } from '../../../src/core/members/rebalance-plan.js';
import { addressesOf } from '../../node/test-cluster.js';
import { damageRecord } from './draw-damage-plan.js';
import type { Fault } from './plan.js';
import type { DiskCopy } from '../cluster/sim-disk.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { zonesFor } from '../../../src/core/placement/zones.js';

export type Trace = (line: string) => void;

export class Faults {
  /** The number of records damaged so far. */
  damaged = 0;
  readonly #cluster: SimCluster;
  readonly #trace: Trace;
  #left: readonly Fault[];
  #operations = 0;
  #isHealed = false;
  readonly #copies = new Map<Fault, DiskCopy>();

  constructor(cluster: SimCluster, faults: readonly Fault[], trace: Trace) {
    this.#cluster = cluster;
    this.#left = faults;
    this.#trace = trace;
  }

  operationBegins(): void {
    this.#operations += 1;
    for (const fault of this.#left)
      if (fault.kind === 'lose disk' && fault.copied === this.#operations)
        this.#copies.set(fault, this.#cluster.node(fault.node).disk.copy());
    const due = this.#left.filter((fault) => fault.after < this.#operations);
    if (due.length === 0) return;
    this.#left = this.#left.filter((fault) => fault.after >= this.#operations);
    for (const fault of due) {
      if (fault.kind === 'lose disk') this.#loseDisk(fault);
      else if (fault.kind === 'full disk') this.#fill(fault);
      else if (fault.kind === 'damage') this.#damage(fault);
      else if (fault.kind === 'scrub')
        this.#cluster.node(fault.node).scrub(({ phase }) => this.#trace(`scrub: ${phase}`));
      else begin(this.#cluster, fault, this.#trace, () => this.#isHealed);
    }
  }

  #fill({ node, level, forMs }: Extract<Fault, { kind: 'full disk' }>): void {
    const { space } = this.#cluster.node(node);
    this.#trace(`${node}'s disk is ${level}`);
    space.level = level;
    this.#cluster.scheduler.atTime(forMs, undefined, () => {
      this.#trace(`${node}'s disk has space again`);
      space.level = 'ok';
    });
  }

  #damage(fault: Extract<Fault, { kind: 'damage' }>): void {
    const key = damageRecord(this.#cluster, fault);
    if (key === undefined) return;
    this.damaged += 1;
    this.#trace(`${fault.node}'s record of ${JSON.stringify(key)} is damaged`);
  }

  /** Replaces a disk, unless a member is still recovering: losing two of three replicas is unrecoverable. */
  #loseDisk(fault: Extract<Fault, { kind: 'lose disk' }>): void {
    const node = this.#cluster.node(fault.node);
    if (this.#cluster.nodes.some((one) => !one.hasVoted) || !this.#cluster.nodes.includes(node)) return;
    node.crash();
    node.disk.replace(this.#copies.get(fault));
    node.hasVoted = false;
    this.#trace(`${fault.node} comes back with ${fault.copied === null ? 'an empty disk' : 'an old copy of its disk'}`);
    this.#cluster.scheduler.atTime(fault.forMs, undefined, () => node.start());
  }

  /** Ends all faults and disables their pending undo timers. */
  heal(): void {
    this.#isHealed = true;
    heal(this.#cluster);
  }
}

/** Heals all partitions, restarts the nodes, and makes disks and links fast and reliable. */
export function heal(cluster: SimCluster): void {
  cluster.network.healAll();
  cluster.scheduler.calm();
  Object.assign(cluster.network.options, {
    drop: 0,
    duplicate: 0,
    delayMs: Math.min(cluster.network.options.delayMs, 5),
  });
  // Also resume nodes that were removed while paused, because they may have a membership request to answer.
  for (const node of cluster.machines) node.resume();
  for (const node of cluster.machines) node.space.level = 'ok';
  for (const node of cluster.wanted) {
    node.start();
    node.disk.speed.writeMs = Math.min(node.disk.speed.writeMs, 2);
  }
}

function begin(
  cluster: SimCluster,
  fault: Exclude<Fault, { kind: 'lose disk' | 'damage' | 'scrub' | 'full disk' }>,
  trace: Trace,
  isHealed: () => boolean,
): void {
  const later = (forMs: number, what: string, run: () => void): void => {
    cluster.scheduler.atTime(forMs, undefined, () => {
      if (isHealed()) return;
      trace(what);
      run();
    });
  };
  switch (fault.kind) {
    case 'partition':
      trace(`partition: ${fault.name}${fault.stall ? ' (frames arrive afterwards)' : ''}`);
      for (const path of fault.cut) cluster.network.cut(path, fault.stall);
      later(fault.forMs, `partition over: ${fault.name}`, () => {
        for (const path of fault.cut) cluster.network.healLink(path);
      });
      return;
    case 'crash':
      trace(`crash ${fault.nodes.join()}`);
      for (const name of fault.nodes) cluster.node(name).crash();
      later(fault.forMs, `restart ${fault.nodes.join()}`, () => {
        for (const name of fault.nodes) cluster.node(name).start();
      });
      return;
    case 'pause':
      trace(`pause ${fault.node}`);
      cluster.node(fault.node).pause();
      later(fault.forMs, `resume ${fault.node}`, () => {
        cluster.node(fault.node).resume();
      });
      return;
    case 'slow disk': {
      const { speed } = cluster.node(fault.node).disk;
      const before = speed.writeMs;
      trace(`${fault.node}'s disk needs ${fault.writeMs} ms a write`);
      speed.writeMs = fault.writeMs;
      later(fault.forMs, `${fault.node}'s disk is fast again`, () => {
        speed.writeMs = before;
      });
      return;
    }
    case 'lose link':
      trace(`lose link ${fault.from}>${fault.to}`);
      cluster.network.loseLink(fault.from, fault.to);
      return;
    case 'jump':
    case 'drift':
      return skewClock(cluster, fault, trace);
    case 'zones':
      return changeZones(cluster, fault, trace, isHealed);
    case 'member':
    case 'collect':
    case 'policy':
      runAdminOperation(cluster, fault, trace);
  }
}

/** Adds or removes a node. Keeps at least three members, because two cannot tolerate a failure. */
function changeMember(cluster: SimCluster, { node, via }: Extract<Fault, { kind: 'member' }>, trace: Trace): void {
  const { layout } = cluster;
  const { nodes, zones } = layout.goal ?? layout;
  const isThere = nodes.includes(node);
  const areFew = (those: readonly string[]): boolean => those.filter((one) => !cluster.leaving.has(one)).length <= 3;
  // An unreachable node is removed before pending joins complete, so enough current members must remain without them.
  const goesFirst = layout.nodes.includes(node) && !cluster.node(via).reaches(node);
  if (isThere && (areFew(nodes) || (goesFirst && areFew(layout.nodes)))) return;
  const change: MemberChange = isThere
    ? { kind: 'remove', node }
    : { kind: 'add', node, at: addressesOf([node])[node]!, zone: zones && cluster.zones?.[node] };
  trace(`request to ${via}: ${change.kind} ${node}`);
  if (isThere) {
    cluster.leaving.add(node);
    cluster.joining.delete(node);
  } else {
    cluster.leaving.delete(node);
    cluster.joining.add(node);
    cluster.node(node).start();
  }
  const accepted = cluster.membershipRequests.asked(node, !isThere);
  cluster.node(via).changeMembers(change, (refused) => {
    trace(`${change.kind} ${node}: ${refused?.reason ?? 'accepted'}`);
    if (refused === undefined) accepted();
  });
}

const ZONES_RETRY_MS = 200;
const ZONES_TRIES = 20;

/** Assigns zones. Like the admin client, repeats the request while it is refused. */
function changeZones(
  cluster: SimCluster,
  fault: Extract<Fault, { kind: 'zones' }>,
  trace: Trace,
  isHealed: () => boolean,
  tries = 1,
): void {
  const zones = zonesFor((cluster.layout.goal ?? cluster.layout).nodes, fault.zones);
  trace(`request to ${fault.via}: zones ${JSON.stringify(zones)}`);
  cluster.node(fault.via).changeMembers({ kind: 'zones', zones }, (refused) => {
    trace(`zones: ${refused?.reason ?? 'accepted'}`);
    if (refused === undefined) return cluster.membershipRequests.zonesAccepted();
    cluster.scheduler.atTime(ZONES_RETRY_MS, undefined, () => {
      if (tries < ZONES_TRIES && !isHealed()) changeZones(cluster, fault, trace, isHealed, tries + 1);
    });
  });
}

function skewClock(cluster: SimCluster, fault: Extract<Fault, { kind: 'jump' | 'drift' }>, trace: Trace): void {
  const { clock } = cluster.node(fault.node);
  if (fault.kind === 'jump') {
    trace(`${fault.node}'s clock jumps by ${fault.byMs.toFixed(0)} ms`);
    clock.set(clock.offset + fault.byMs * 1_000);
    return;
  }
  trace(`${fault.node}'s clock drifts by ${fault.ppm.toFixed(0)} ppm`);
  clock.set(clock.offset, fault.ppm);
}

function runAdminOperation(
  cluster: SimCluster,
  fault: Extract<Fault, { kind: 'member' | 'collect' | 'policy' }>,
  trace: Trace,
): void {
  if (fault.kind === 'member') return changeMember(cluster, fault, trace);
  const node = cluster.node(fault.node);
  if (fault.kind === 'collect') {
    node.collect(fault.key, (collected) => {
      trace(`${fault.node} ${collected ? 'purged' : 'could not purge'} ${fault.key}`);
    });
    return;
  }
  trace(`request to ${fault.node}: change the policy to ${fault.policy}`);
  node.changePolicy(fault.policy, ({ phase, reason }) => {
    trace(`${fault.node} changes to ${fault.policy}: ${phase}${reason === '' ? '' : `, ${reason}`}`);
  });
}
