/**
 * Checks docs/protocol.md invariants on every disk write and frame: each ballot has one state, ballots never decrease,
 * and replies reveal only durable state.
 */
import {
  compareBallots,
  isNoBallot,
  maxBallot,
  NO_BALLOT,
  successor,
  type Ballot,
} from '../../../src/core/register/ballot.js';
import { lwwState } from '../../../src/core/register/mutation.js';
import type { OwnerWriteMessage } from '../../../src/core/register/owner-path.js';
import type {
  AcceptMessage,
  PeerMessage,
  PeerReply,
  ReadMessage,
  WriteMessage,
} from '../../../src/core/register/peer-message.js';
import { emptyRecord, type ReplicaRecord } from '../../../src/core/register/register.js';
import type { MembershipConfig } from '../../../src/core/members/membership-config.js';
import { MEMBERSHIP_KEY } from '../../../src/core/placement/ring.js';
import type { PolicyState } from '../../../src/core/policy.js';
import type { ReceiptShape } from '../../../src/core/receipt.js';
import {
  isRangeRequest,
  isTransaction,
  type PageReply,
  type Reply,
  type Request,
} from '../../../src/core/requests/request.js';
import { sameState, type State } from '../../../src/core/register/state.js';
import { versionOf, type Version } from '../../../src/core/register/version.js';
import { decodeMetadata, METADATA_ENTRIES_MAX } from '../../../src/node/replica/persistent-metadata.js';
import type { Heartbeat, ReplyFrame, RequestFrame, SingleReplyFrame } from '../../../src/ports/peers.js';
import type { Durable } from '../cluster/durable.js';
import { EpochChecker } from './epoch-checker.js';
import { NO_PLACEMENT, type ReplicaPlacement } from '../cluster/replica-placement.js';
import type { Floors, Observer } from './observer.js';
import { Lineage } from './lineage.js';
import { RangeChecker } from './range-checker.js';
import { checkGuaranteeAtOne, checkReceipt, holdsOwnHint, type Disks } from './receipt-checker.js';
import { Violation } from './violation.js';
import { formatBallot } from './transcript.js';
import { WriteOrderChecker } from './write-order-checker.js';

const NOTHING: Durable = { floor: NO_BALLOT, synced: () => undefined, metadata: () => [], hintsSoFar: [] };
const FORGOTTEN = emptyRecord(NO_BALLOT);

export class InvariantChecker implements Observer {
  readonly #states = new Map<string, State>();
  /** The ballot that created each version, if it was observed in a frame or on a disk. */
  readonly #originBallots = new Map<string, Ballot>();
  #diskOf: (node: string) => Durable = () => NOTHING;
  #placement = NO_PLACEMENT;
  #disks: Disks = { nodes: [], of: this.#diskOf, recovering: new Set(), holds: () => false };
  readonly #epochs = new EpochChecker();
  readonly #writeOrder = new WriteOrderChecker();
  readonly ranges = new RangeChecker((node, key) => this.#highestDurable(node, key));
  readonly lineage = new Lineage();
  /** Nodes that lost their disk and have not yet rejoined as voting replicas. */
  readonly #nodesWithLostDisk = new Set<string>();
  /**
   * The last accepted ballot of each record that a node deleted after rebalancing moved the key away. They are kept to
   * verify delayed replies that still list that node as a replica.
   */
  readonly #droppedBallots = new Map<string, Ballot>();
  /** Nodes that were unreachable from the node that committed their removal. */
  readonly #unreached = new Set<string>();
  #membershipBallot = NO_BALLOT;
  highestBallotTime = 0;
  /** Every value that has been on a disk, as text. */
  readonly storedValues = new Set<string>();

  use(diskOf: (node: string) => Durable, placement: ReplicaPlacement): void {
    this.#diskOf = diskOf;
    this.#placement = placement;
    this.#disks = {
      nodes: placement.nodes,
      of: diskOf,
      recovering: this.#nodesWithLostDisk,
      holds: (...what) => this.#holds(...what),
    };
    this.#epochs.use(placement);
  }

  synced(
    node: string,
    key: string,
    before: ReplicaRecord | undefined,
    after: ReplicaRecord | null,
    floors: Floors,
  ): void {
    if (compareBallots(floors.after, floors.before) < 0)
      throw fell('the floor', node, key, floors.before, floors.after);
    const votes = this.#placement.keeps(node, key);
    const left = after ?? FORGOTTEN;
    if (before !== undefined) {
      if (votes) this.#neverFalls(node, key, before, left, floors.after);
      if (isNoBallot(left.accepted)) this.#dropped(node, key, before, votes);
    }
    if (after === null) return;
    this.highestBallotTime = Math.max(this.highestBallotTime, after.promised.time);
    this.lineage.synced(node, key, before, after);
    if (key === MEMBERSHIP_KEY && after.accepted.node === node) this.#membershipWritten(node, before, after);
    if (after.state !== null) this.#stored(key, after.accepted, after.state);
    if (isNoBallot(after.accepted) !== (after.state === null)) {
      throw new Violation('every accepted ballot has a state', `${node} ${key}: ${formatBallot(after.accepted)}`);
    }
    // Check only voting replicas. A replica that is catching up may copy committed records below its minimum ballot
    // (docs/protocol.md rule 18d).
    if (votes && !this.#nodesWithLostDisk.has(node) && isNoBallot(before?.accepted ?? NO_BALLOT))
      isAboveFloor(node, key, after.accepted, floors.before);
  }

  #stored(key: string, ballot: Ballot, state: State): void {
    this.#oneState(key, ballot, state);
    if (state.value !== null) this.storedValues.add(Buffer.from(state.value).toString());
  }

  #dropped(node: string, key: string, record: ReplicaRecord, votes: boolean): void {
    if (votes) return this.lineage.forgotten(key, record);
    this.#droppedBallots.set(`${node} ${key}`, record.accepted);
    if (this.#unreached.has(node)) this.lineage.leftUnreached(node, key);
  }

  #membershipWritten(writer: string, before: ReplicaRecord | undefined, after: ReplicaRecord): void {
    // A node that has missed its own removal still writes the configuration that lists it.
    if (compareBallots(after.accepted, this.#membershipBallot) < 0) return;
    this.#membershipBallot = after.accepted;
    for (const node of membersIn(before))
      if (this.#placement.reaches?.(writer, node) === false) this.#unreached.add(node);
    for (const node of membersIn(after)) this.#unreached.delete(node);
  }

  /** Throws if an acknowledged write was silently lost. `last` is the record that the replicas converged on. */
  checkNoLostWrite(key: string, last: ReplicaRecord | undefined, disks: readonly Durable[]): void {
    // A node that was removed while unreachable may exit before it deletes its records.
    for (const node of this.#unreached) this.lineage.leftUnreached(node, key);
    this.lineage.judge(key, last, disks);
  }

  /** Whether any disk was wiped or restored from a snapshot. */
  hasLost = false;

  forgot(node: string): void {
    this.hasLost = true;
    this.#nodesWithLostDisk.add(node);
    this.lineage.forgot();
    this.#epochs.forgot(node);
  }

  /**
   * Checks that a record's ballots never decrease. If the record is purged, the node-wide minimum ballot (the floor)
   * must be at least as high as they were (docs/protocol.md invariant 2).
   */
  #neverFalls(node: string, key: string, before: ReplicaRecord, after: ReplicaRecord, floor: Ballot): void {
    for (const what of ['promised', 'accepted'] as const) {
      const isCovered = compareBallots(floor, before[what]) >= 0 && isNoBallot(after.accepted);
      // A node that may have lost data is not bound by its earlier Paxos promises (docs/protocol.md rule 18d).
      if (what === 'promised' && this.#nodesWithLostDisk.has(node)) continue;
      if (compareBallots(after[what], before[what]) < 0 && !isCovered)
        throw fell(what, node, key, before[what], after[what]);
    }
    if (Math.max(after.maxOpTime, floor.time) < before.maxOpTime) {
      throw new Violation(
        'maxOpTime never decreases',
        `${node} ${key}: maxOpTime decreased from ${before.maxOpTime} to ${after.maxOpTime}`,
      );
    }
  }

  policyStateChanged(node: string, policyState: PolicyState): void {
    this.#writeOrder.policyStored(policyState);
    this.#epochs.policyStateChanged(node, policyState, this.#diskOf);
  }

  requested(from: string, _to: string, frame: RequestFrame | Heartbeat): void {
    if (frame.kind === 'prepare')
      for (const message of frame.messages)
        this.#writeOrder.prepared(message, this.#diskOf(from), this.#placement.now?.(from) ?? Infinity);
    if (frame.kind === 'ownerWrite') for (const message of frame.messages) this.#ownerWriteSent(message);
    if (frame.kind === 'write')
      for (const { key, operation, base } of frame.messages)
        this.#sent({ kind: 'accept', key, ballot: operation.id, state: lwwState(operation), base });
    if (frame.kind === 'accept' || frame.kind === 'claim') for (const message of frame.messages) this.#sent(message);
  }

  #sent(message: AcceptMessage): void {
    this.lineage.sent(message);
    this.#oneState(message.key, message.ballot, message.state);
  }

  replied(from: string, _to: string, request: RequestFrame | Heartbeat, frame: ReplyFrame, epoch: number): void {
    if (frame.kind === 'repaired') this.#epochs.replied(from, frame.replies, this.#diskOf(from));
    if (request.kind === 'repair') this.ranges.replied(from, request, frame, epoch);
    if (request.kind === 'heartbeat' || request.kind === 'forward' || request.kind === 'repair') return;
    this.#epochs.answered(from, request, frame, epoch);
    if (!isRefusal(frame)) this.#nodesWithLostDisk.delete(from);
    if (
      request.kind === 'ownerWrite' ||
      request.kind === 'claim' ||
      request.kind === 'compare' ||
      request.kind === 'write'
    )
      return this.#agreed(from, request, frame);
    if (frame.kind === 'uniform') {
      const indexes = frame.indexes ?? request.messages.map((_, index) => index);
      for (const index of indexes) this.#durableEnough(from, request.messages[index]!, { kind: frame.reply });
    } else if (frame.kind === 'replies') {
      frame.indexes.forEach((index, at) => {
        this.#durableEnough(from, request.messages[index]!, frame.replies[at]!);
      });
    }
  }

  answered(node: string, request: Request, reply: Reply): void {
    // These checks concern one key's version, which a transaction's reply does not have.
    if (!isTransaction(request)) this.#answered(node, request, reply);
  }

  #answered(node: string, request: Request, reply: Reply): void {
    if (reply.kind === 'page') return this.#answeredPage(node, reply);
    if (reply.kind === 'snapshot') throw new Error(`${node} answered a ${request.kind} request with a snapshot`);
    if (reply.kind === 'keys' || isRangeRequest(request)) return;
    const coordinator = reply.receipt?.coordinator ?? node;
    const held = this.#diskOf(coordinator).synced(request.key)?.accepted ?? NO_BALLOT;
    // The disk with a write's only copy can be lost while the write's reply is still being forwarded to the client.
    if (!this.#isOnlyCopyLost(reply.receipt)) this.lineage.answered(node, request.key, reply, held);
    if (request.kind === 'mutate' && reply.kind === 'error' && !reply.error.definite) {
      const replicas = this.#placement.of(request.key);
      for (const one of replicas.includes(node) ? [node] : replicas)
        this.lineage.attempted(one, request.key, request.operation.id);
    }
    this.#writeOrder.answered(request, reply);
    checkGuaranteeAtOne(node, request, reply, this.#placement);
    checkReceipt(node, request.key, reply, this.#disks, this.#placement);
  }

  #isOnlyCopyLost(receipt: ReceiptShape | undefined): boolean {
    return receipt?.durableCopies === 1 && receipt.replicas.some((one) => this.#nodesWithLostDisk.has(one));
  }

  /** Checks each item of a page like the reply to a get. */
  #answeredPage(node: string, { keys, items }: PageReply): void {
    items.forEach((item, at) => {
      this.answered(node, { kind: 'get', key: keys[at]!, level: null, timeoutMs: 0, allowStale: false }, item);
    });
  }

  /** Whether the node's disk holds this version or a later one. */
  #holds(node: string, key: string, version: Version): boolean {
    // A lost disk cannot be checked, so trust the node's earlier acknowledgement.
    if (this.#nodesWithLostDisk.has(node)) return true;
    if (holdsOwnHint(this.#diskOf(node), node, key, version)) return true;
    const accepted = this.#highestDurable(node, key);
    const originBallot = this.#originBallots.get(originKey(key, version));
    return originBallot === undefined ? accepted.time >= version.time : compareBallots(accepted, originBallot) >= 0;
  }

  /** The highest ballot that the node's disk has accepted for the key, even if the record was removed since. */
  #highestDurable(node: string, key: string): Ballot {
    const disk = this.#diskOf(node);
    const had = maxBallot(disk.floor, this.#droppedBallots.get(`${node} ${key}`) ?? NO_BALLOT);
    return maxBallot(had, disk.synced(key)?.accepted ?? NO_BALLOT);
  }

  #oneState(key: string, ballot: Ballot, state: State): void {
    const name = `${key} ${ballot.time} ${ballot.node} ${ballot.incarnation} ${ballot.sub}`;
    const known = this.#states.get(name);
    if (known === undefined) {
      this.#states.set(name, state);
      if (
        state.version.time === ballot.time &&
        state.version.incarnation === ballot.incarnation &&
        state.version.sub === ballot.sub
      )
        this.#originBallots.set(originKey(key, state.version), ballot);
      else for (const version of state.window.versions()) this.#noteOrigin(key, ballot, version);
    } else if (!sameState(known, state)) {
      throw new Violation('one state per ballot', `${key} has two different states for ballot ${formatBallot(ballot)}`);
    }
  }

  /** An owner applies a write at ONE under a ballot that is older than its version. The lowest such ballot counts. */
  #noteOrigin(key: string, ballot: Ballot, version: Version): void {
    const origin = this.#originBallots.get(originKey(key, version));
    if (version.time > ballot.time && (origin === undefined || compareBallots(ballot, origin) < 0))
      this.#originBallots.set(originKey(key, version), ballot);
  }

  #ownerWriteSent(message: OwnerWriteMessage): void {
    const { key, parent, operation } = message;
    this.lineage.ownerWriteSent(message);
    if (operation.form === 'lww') this.#noteOrigin(key, successor(parent), versionOf(operation.id, 0));
  }

  /** Checks that a replica acknowledges a batch only after its effects are on disk (docs/protocol.md rule 3). */
  #agreed(node: string, request: SingleReplyFrame, frame: ReplyFrame): void {
    if (frame.kind !== 'agreed')
      throw new Violation('a batch frame gets a batch acknowledgement', `${node} answers ${frame.kind}`);
    const disk = this.#diskOf(node);
    for (const [index, message] of request.messages.entries()) {
      if (frame.exceptions.includes(index)) continue;
      const named = ballotNamedBy(message);
      const held = maxBallot(disk.synced(message.key)?.accepted ?? NO_BALLOT, disk.floor);
      if (compareBallots(held, named) >= 0 || this.#isHandedOver(node, message.key, request.epochs.config)) continue;
      const what = `${node} agrees to ${message.kind} ${message.key}: ${formatBallot(named)}`;
      throw new Violation('replies reveal only durable state', `${what}, but its disk has ${formatBallot(held)}`);
    }
  }

  /**
   * Whether the node stopped replicating this key in a persisted membership configuration newer than `epoch`
   * (docs/protocol.md rule 18e). The node then deletes the record, so a write in the same disk commit never appears on
   * disk.
   */
  #isHandedOver(node: string, key: string, epoch: number): boolean {
    const disk = this.#diskOf(node);
    if (
      this.#placement.keeps(node, key) ||
      !this.#droppedBallots.has(`${node} ${key}`) ||
      disk.synced(key) !== undefined
    )
      return false;
    return decodeMetadata(disk.metadata('meta', METADATA_ENTRIES_MAX), 'PC/EC').membershipConfig.epoch > epoch;
  }

  /** Checks that the ballots in a replica's reply about one key are already on its disk (docs/protocol.md rule 3). */
  #durableEnough(node: string, message: PeerMessage, reply: PeerReply): void {
    const disk = this.#diskOf(node);
    const record = disk.synced(message.key);
    const need = (what: 'promised' | 'accepted', ballot: Ballot): void => {
      if (compareBallots(maxBallot(record?.[what] ?? NO_BALLOT, disk.floor), ballot) >= 0) return;
      throw new Violation(
        'replies reveal only durable state',
        `${node} answers ${reply.kind} to ${message.kind} ${message.key}: ${what} ${formatBallot(ballot)}, ` +
          `but its disk has ${record === undefined ? 'nothing' : formatBallot(record[what])}`,
      );
    };
    switch (reply.kind) {
      case 'accepted':
        if (message.kind === 'accept') need('accepted', message.ballot);
        return;
      case 'promised':
        if (message.kind === 'prepare') {
          need('promised', message.ballot);
          this.lineage.promised(message.key, message.ballot, reply.accepted);
        }
        need('accepted', reply.accepted);
        if (reply.state !== null) this.#oneState(message.key, reply.accepted, reply.state);
        return;
      case 'same':
        if (message.kind === 'read') need('accepted', message.known);
        return;
      case 'found':
        need('accepted', reply.accepted);
        if (reply.state !== null) this.#oneState(message.key, reply.accepted, reply.state);
        return;
      case 'nack':
        need('promised', reply.promised);
        need('accepted', reply.accepted);
        return;
      case 'alarm':
        throw new Violation('no alarms', `${node} to ${message.kind} ${message.key}: ${reply.reason}`);
      case 'skew':
      case 'refused':
    }
  }
}

/**
 * Returns the nodes in a stored membership configuration, or an empty list if it does not assign key ranges to nodes.
 */
function membersIn(record: ReplicaRecord | undefined): readonly string[] {
  const value = record?.state?.value;
  return value == null ? [] : ((JSON.parse(new TextDecoder().decode(value)) as MembershipConfig).layout?.nodes ?? []);
}

/** Returns the lowest ballot that a replica must hold to acknowledge this message. */
function ballotNamedBy(message: OwnerWriteMessage | ReadMessage | WriteMessage | AcceptMessage): Ballot {
  if (message.kind === 'accept') return message.ballot;
  if (message.kind === 'ownerWrite') return successor(message.parent);
  return message.kind === 'read' ? message.known : message.operation.id;
}

function isRefusal(frame: ReplyFrame): boolean {
  if (frame.kind === 'replies') return frame.replies.every(({ kind }) => kind === 'refused');
  return frame.kind === 'agreed' && frame.exceptions.length > 0;
}

function originKey(key: string, version: Version): string {
  return `${key} ${version.time} ${version.incarnation} ${version.sub}`;
}

function fell(what: string, node: string, key: string, before: Ballot, after: Ballot): Violation {
  return new Violation(
    `${what} never decreases`,
    `${node} ${key}: the ballot decreased from ${formatBallot(before)} to ${formatBallot(after)}`,
  );
}

/**
 * Checks that the first ballot accepted for a key exceeds the node's floor, the highest ballot of any record that it
 * has purged (docs/protocol.md invariant 10).
 */
function isAboveFloor(node: string, key: string, accepted: Ballot, floor: Ballot): void {
  if (isNoBallot(accepted) || compareBallots(accepted, floor) > 0) return;
  const what = `${node} ${key}: accepted ballot ${formatBallot(accepted)} is not above the node's minimum ballot ${formatBallot(floor)}`;
  throw new Violation("a new record's ballot exceeds the ballots of all purged records", what);
}
