/**
 * Detects silently lost writes by reconstructing which earlier writes each stored state was derived from (its
 * ancestors). An acknowledged write must be an ancestor of the final state, be reported to its client as superseded, or
 * appear (itself or through a descendant) in a node's log of write conflicts. Ancestry that cannot be observed is
 * assumed, to avoid false positives.
 */
import { metadataCodec } from '../../../src/adapters/disk/metadata-codec.js';
import { compareBallots, isNoBallot, NO_BALLOT, successor, type Ballot } from '../../../src/core/register/ballot.js';
import type { Conflict } from '../../../src/core/repair/conflict-ledger.js';
import { CONCURRENT_WITHIN_MS } from '../../../src/core/defaults.js';
import type { WindowEntry } from '../../../src/core/register/outcome-entry.js';
import type { OwnerWriteMessage } from '../../../src/core/register/owner-path.js';
import type { AcceptMessage } from '../../../src/core/register/peer-message.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import type { Reply } from '../../../src/core/requests/request.js';
import type { State } from '../../../src/core/register/state.js';
import { formatVersion, versionOf, type Version } from '../../../src/core/register/version.js';
import type { Durable } from '../cluster/durable.js';
import { Violation } from './violation.js';

interface Acknowledged {
  readonly node: string;
  readonly key: string;
  readonly version: Version;
  readonly what: string;
  /** The number of durable copies when the write was acknowledged. */
  readonly copies: number;
  readonly replicas: readonly string[];
}

const CONFLICTS_MAX = 10_000;

export class Lineage {
  /** The ancestor versions of each state, indexed both by key and ballot and by key and version. */
  readonly #known = new Map<string, Set<string>>();
  /** The causal ancestors of each fast-path (single round trip) write that was sent but is not yet on any disk. */
  readonly #followed = new Map<string, Set<string>>();
  /** The accepted ballots that replicas reported in reply to each Paxos prepare, by key and prepare ballot. */
  readonly #found = new Map<string, Ballot[]>();
  readonly #forgotten = new Map<string, Set<string>>();
  readonly #times = new Map<string, number>();
  #acknowledged: Acknowledged[] = [];
  /** Write attempts that may or may not have taken effect, by node, key and operation id. */
  readonly #attempts = new Set<string>();
  /** The ballot that each version overwrote on disk, by node, key and version. */
  readonly #replaced = new Map<string, Ballot>();

  synced(node: string, key: string, before: ReplicaRecord | undefined, after: ReplicaRecord): void {
    this.promised(key, after.promised, after.accepted);
    if (after.state === null) return;
    if (before !== undefined) this.#replaced.set(`${node} ${versionName(key, after.state.version)}`, before.accepted);
    const known = this.#known.get(ballotName(key, after.accepted));
    if (known !== undefined) {
      if (this.#attempts.has(`${node} ${ballotName(key, after.accepted)}`)) this.#learn(known, key, before?.accepted);
      return;
    }
    this.#made(key, after.accepted, after.state, [before?.accepted ?? NO_BALLOT], this.#answeredBy(node, key));
  }

  /** After a disk loss, excludes writes that were acknowledged with a single copy from the lost-write check. */
  forgot(): void {
    this.#acknowledged = this.#acknowledged.filter(({ copies }) => copies > 1);
  }

  /** Excludes writes from the lost-write check if their only copy was on a node that was removed while unreachable. */
  leftUnreached(node: string, key: string): void {
    this.#acknowledged = this.#acknowledged.filter(
      (one) => one.key !== key || one.copies > 1 || one.replicas.join() !== node,
    );
  }

  /** Records that a tombstone was purged, so that the writes that preceded the delete are not reported as lost. */
  forgotten(key: string, before: ReplicaRecord): void {
    const forgotten = this.#forgotten.get(key) ?? new Set<string>();
    for (const name of this.#known.get(ballotName(key, before.accepted)) ?? []) forgotten.add(name);
    this.#forgotten.set(key, forgotten);
  }

  /** Records an accept message, which carries either a new state or one adopted from another replica. */
  sent({ key, ballot, state, base }: AcceptMessage): void {
    const known = this.#known.get(ballotName(key, ballot));
    if (known === undefined) this.#made(key, ballot, state, [base ?? NO_BALLOT], []);
    // If two coordinators apply the same operation to different states, both states count as ancestors of the result.
    else this.#learn(known, key, base);
  }

  /**
   * Records a fast-path (single round trip) write. Its message carries an operation instead of the resulting state, so
   * its ancestors are taken from the state at its parent ballot.
   */
  ownerWriteSent({ key, parent, operation }: OwnerWriteMessage): void {
    const ballot = successor(parent);
    const known = new Set(this.#knownUnder(key, parent));
    known.add(versionName(key, versionOf(operation.form === 'lww' ? operation.id : ballot, 0)));
    this.#followed.set(ballotName(key, ballot), known);
  }

  #knownUnder(key: string, ballot: Ballot): ReadonlySet<string> {
    const name = ballotName(key, ballot);
    const seen = this.#known.get(name) ?? this.#followed.get(name);
    if (seen !== undefined || ballot.sub === 0) return seen ?? new Set();
    // A fast-path write increments its parent's ballot (docs/protocol.md rule 6), so its ancestors can be inferred.
    // This is needed if a write that builds on it was sent first.
    const before = this.#knownUnder(key, { ...ballot, sub: ballot.sub - 1 });
    return new Set([...before, versionName(key, versionOf(ballot, 0))]);
  }

  /** Records the accepted ballot that a replica held when it promised `ballot`. */
  promised(key: string, ballot: Ballot, accepted: Ballot): void {
    if (isNoBallot(accepted) || compareBallots(ballot, accepted) <= 0) return;
    const name = ballotName(key, ballot);
    const found = this.#found.get(name);
    if (found === undefined) this.#found.set(name, [accepted]);
    else found.push(accepted);
  }

  /**
   * Records a write attempt with an unknown outcome. If the write later reaches the coordinator's disk, the state that
   * it overwrites counts as its causal ancestor.
   */
  attempted(node: string, key: string, id: Ballot): void {
    this.#attempts.add(`${node} ${ballotName(key, id)}`);
    const known = this.#known.get(ballotName(key, id));
    const replaced = this.#replaced.get(`${node} ${versionName(key, versionOf(id, 0))}`);
    if (known !== undefined) this.#learn(known, key, replaced);
  }

  #learn(known: Set<string>, key: string, base: Ballot = NO_BALLOT): void {
    for (const earlier of this.#knownUnder(key, base)) known.add(earlier);
  }

  /**
   * Records an acknowledged write. `held` is the key's ballot on the coordinator's disk, and may belong to a later
   * write in the same batch.
   */
  answered(node: string, key: string, reply: Reply, held: Ballot): void {
    if (reply.kind !== 'mutated' || reply.receipt.superseded) return;
    const { version, receipt } = reply;
    const name = versionName(key, version);
    const made = this.#known.get(name) ?? new Set([name]);
    // A retried last-writer-wins write can have several coordinators. Everything that any of them previously stored or
    // acknowledged for the key counts as an ancestor of the write.
    const isDecided = receipt.guarantee !== 'eventual' || (receipt.policy === 'PC/EC' && receipt.acks > 1);
    if (!this.#known.has(name) || !isDecided) {
      const replaced = this.#replaced.get(`${receipt.coordinator} ${name}`) ?? NO_BALLOT;
      for (const earlier of this.#known.get(ballotName(key, replaced)) ?? []) made.add(earlier);
      for (const earlier of this.#answeredBy(node, key)) made.add(earlier);
    }
    this.#known.set(name, made);
    // An asynchronous write may never be in a state.
    if (!this.#times.has(name)) this.#times.set(name, version.time);
    const known = this.#known.get(ballotName(key, held));
    for (const earlier of [name, ...(this.#known.get(name) ?? [])]) known?.add(earlier);
    const what = `${receipt.operation} ${formatVersion(version)}, acknowledged by ${node} as ${receipt.guarantee}`;
    this.#acknowledged.push({ node, key, version, what, copies: receipt.durableCopies, replicas: receipt.replicas });
  }

  /** Throws if an acknowledged write was silently lost. `last` is the record that the replicas converged on. */
  judge(key: string, last: ReplicaRecord | undefined, disks: readonly Durable[]): void {
    const lasting = last === undefined ? undefined : this.#known.get(ballotName(key, last.accepted));
    if (lasting === undefined) return;
    const traced = this.#tracedFrom(key, [...lasting, ...disks.flatMap((disk) => this.#discardedIn(disk))]);
    for (const one of this.#acknowledged) {
      if (one.key !== key || traced.has(versionName(key, one.version))) continue;
      throw new Violation(
        'no acknowledged write is silently lost',
        `${one.what}: neither an ancestor of the final state nor in the conflict ledger`,
      );
    }
  }

  /**
   * Returns the writes that a node logged as having lost a conflict, and their causal ancestors. Ancestors are looked
   * up by ballot, because two attempts at one write share a version but may have different ancestors.
   */
  #discardedIn(disk: Durable): string[] {
    return conflictsOn(disk).flatMap(({ key, discarded }) => [
      versionName(key, discarded.version),
      ...(this.#known.get(ballotName(key, discarded.ballot)) ?? []),
    ]);
  }

  /**
   * Returns the writes that a node has acknowledged. If the checker did not see how one of the node's states was
   * created, it assumes that the state derives from these writes.
   */
  #answeredBy(node: string, key: string): string[] {
    return this.#acknowledged
      .filter((one) => one.node === node && one.key === key)
      .map((one) => versionName(key, one.version));
  }

  #made(key: string, ballot: Ballot, state: State, bases: readonly Ballot[], own: readonly string[]): void {
    const known = new Set(own);
    const name = ballotName(key, ballot);
    const before = { ...ballot, sub: ballot.sub - 1 };
    for (const base of [...bases, ...(ballot.sub > 0 ? [before] : []), ...(this.#found.get(name) ?? [])])
      for (const version of this.#knownUnder(key, base)) known.add(version);
    const entries = state.window.entries();
    // Another attempt may have stored the same operation under a different version.
    const elsewhere = entries.filter(({ applied }) => applied).map(versionUnderItsOwnBallot);
    // Operations in one consensus round apply in order (docs/protocol.md rule 13), so each is an ancestor of the next,
    // even if it has already left the key's list of recent operations.
    const together = Array.from({ length: state.version.index }, (_, index) => ({ ...state.version, index }));
    for (const version of [...together, state.version, ...state.window.versions(), ...elsewhere]) {
      const made = versionName(key, version);
      for (const earlier of this.#known.get(made) ?? []) known.add(earlier);
      known.add(made);
      this.#times.set(made, Math.max(version.time, this.#times.get(made) ?? 0));
    }
    // Use the operation's timestamp, because a fast-path write's ballot keeps the timestamp of an earlier write.
    for (const { version, opTime, applied } of entries) {
      if (!applied) continue;
      const made = versionName(key, version);
      this.#times.set(made, Math.max(opTime, this.#times.get(made) ?? 0));
    }
    this.#known.set(name, known);
    const made = versionName(key, state.version);
    if (!this.#known.has(made)) this.#known.set(made, known);
  }

  /**
   * Returns the versions that do not count as lost: `names`, purged versions and, transitively, their ancestors and any
   * writes too close to them in time to be ordered (see core/conflicts).
   */
  #tracedFrom(key: string, names: readonly string[]): Set<string> {
    const traced = new Set([...names, ...(this.#forgotten.get(key) ?? [])]);
    const open = [...traced];
    const times = [...this.#times].filter(([name]) => name.startsWith(`${key} `));
    for (let name = open.pop(); name !== undefined; name = open.pop()) {
      const time = this.#times.get(name) ?? 0;
      const near = times.filter(([, other]) => Math.abs(other - time) <= CONCURRENT_WITHIN_MS * 1_000);
      for (const other of [...(this.#known.get(name) ?? []), ...near.map(([one]) => one)]) {
        if (!traced.has(other)) open.push(other);
        traced.add(other);
      }
    }
    return traced;
  }
}

/** Returns a disk's conflict ledger: its log of acknowledged writes that lost to a concurrent write. */
export function conflictsOn(disk: Durable): Conflict[] {
  return disk.metadata('conflict', CONFLICTS_MAX).map(({ bytes }) => metadataCodec.unpackConflict(bytes));
}

function versionUnderItsOwnBallot({ opTime, opIncarnation }: WindowEntry): Version {
  return { time: opTime, incarnation: opIncarnation, sub: 0, index: 0 };
}

function ballotName(key: string, { time, node, incarnation, sub }: Ballot): string {
  return `${key} under ${time} ${node} ${incarnation} ${sub}`;
}

function versionName(key: string, { time, incarnation, sub, index }: Version): string {
  return `${key} ${time} ${incarnation} ${sub} ${index}`;
}
