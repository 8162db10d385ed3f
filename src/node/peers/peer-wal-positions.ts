/**
 * Records the highest write-ahead log (WAL) position that each peer has reported, to detect a peer that restarts with
 * lost data (docs/protocol.md rule 2a). The positions are persisted with the next commit, because that commit may
 * depend on them.
 */
import { failInvariant, type OnFatal } from '../../core/invariants.js';
import { dataLossEvidence, peerPositionViolation, type ReportedWalPosition } from '../../core/members/wal-position.js';
import type { ProcessId } from '../../core/register/ballot.js';
import type { LinkEnd } from '../../ports/peers.js';

/** Placeholder for a frame whose membership epoch is unknown. */
export const NO_EPOCH = 0;

export class PeerWalPositions {
  readonly #self: string;
  readonly #onFatal: OnFatal;
  /** A peer's position never decreases while its WAL ID stays the same (`peer-position-never-decreases`). */
  readonly #positionByPeer: Map<string, ReportedWalPosition>;
  /** The ID of each peer's current process, which changes on every restart. */
  readonly #incarnationByPeer = new Map<string, string>();
  /** IDs of peer processes that a restart has replaced. They may not connect again. */
  readonly #fencedIncarnations = new Set<string>();
  /**
   * The epoch in which each peer's WAL was replaced. Positions from earlier epochs are ignored, because they may come
   * from a dead process's delayed messages and refer to the old WAL.
   */
  readonly #walReplacementEpochs = new Map<string, number>();
  /** The WAL IDs in the newest membership configuration, which may not be durable yet. */
  #expectedWalIds: ReadonlyMap<string, string> = new Map();
  #isWritten = true;

  /** `logs` holds the positions that were persisted before the restart. */
  constructor(self: string, logs: Readonly<{ [node: string]: ReportedWalPosition }>, onFatal: OnFatal) {
    this.#self = self;
    this.#onFatal = onFatal;
    this.#positionByPeer = new Map(Object.entries(logs));
  }

  /**
   * Registers a peer's newly connected process and blocks that peer's earlier processes (docs/protocol.md rule 2b).
   * Returns false if the connecting process has already been replaced by a later one.
   */
  met({ process: { node, incarnation }, log }: LinkEnd): boolean {
    if (this.#fencedIncarnations.has(incarnation)) return false;
    const before = this.#incarnationByPeer.get(node);
    if (before !== undefined && before !== incarnation) this.#fencedIncarnations.add(before);
    this.#incarnationByPeer.set(node, incarnation);
    if (
      this.lossEvidence({ process: { node, incarnation }, log }) === undefined &&
      this.#positionByPeer.get(node)?.incarnation !== incarnation
    ) {
      this.#walReplacementEpochs.delete(node);
      this.#record(node, { log: log.log, position: log.position, incarnation });
    }
    return true;
  }

  isPresent({ node, incarnation }: ProcessId): boolean {
    return this.#incarnationByPeer.get(node) === incarnation;
  }

  /**
   * Records the WAL position that a peer reported in membership epoch `epoch` or later. Ignores a report that may
   * predate a replacement of the peer's WAL.
   */
  heard({ node, incarnation }: ProcessId, position: number, epoch: number): void {
    if (epoch < (this.#walReplacementEpochs.get(node) ?? NO_EPOCH)) return;
    this.#walReplacementEpochs.delete(node);
    const known = this.#positionByPeer.get(node);
    if (known?.incarnation === incarnation && position > known.position)
      this.#record(node, { log: known.log, position, incarnation });
  }

  /** Returns evidence that the peer has lost data, or undefined if there is none. */
  lossEvidence({ process: { node, incarnation }, log }: LinkEnd): string | undefined {
    const known = this.#positionByPeer.get(node);
    return known === undefined || known.incarnation === incarnation
      ? undefined
      : dataLossEvidence(log, this.#self, known);
  }

  /** Records that the cluster replaced the peer's WAL with `log`, in `epoch` or later. */
  replaced(node: string, log: string, epoch: number): void {
    if (this.#positionByPeer.get(node)?.log === log) return;
    this.#walReplacementEpochs.set(node, epoch);
    this.#record(node, { log, position: 0, incarnation: this.#incarnationByPeer.get(node) ?? '' });
  }

  /**
   * Persists new WAL IDs in the same commit as the configuration that introduces them. Otherwise, after a restart, this
   * node would check a recovered peer against its old WAL and wrongly report data loss.
   */
  expect(logs: ReadonlyMap<string, string>): void {
    this.#expectedWalIds = logs;
    this.#isWritten = false;
  }

  /** Returns the peers' WAL positions to persist with the next commit, or undefined if they have not changed. */
  unwritten(): { readonly [node: string]: ReportedWalPosition } | undefined {
    if (this.#isWritten) return undefined;
    this.#isWritten = true;
    const logs: { [node: string]: ReportedWalPosition } = {};
    for (const [node, position] of this.#positionByPeer) logs[node] = position;
    for (const [node, log] of this.#expectedWalIds)
      if (logs[node]?.log !== log) logs[node] = { log, position: 0, incarnation: '' };
    return logs;
  }

  #record(node: string, log: ReportedWalPosition): void {
    const before = this.#positionByPeer.get(node);
    const invariant = peerPositionViolation(before, log);
    if (invariant !== undefined) failInvariant(this.#onFatal, invariant, { peer: node, before, after: log });
    this.#positionByPeer.set(node, log);
    this.#isWritten = false;
  }
}
