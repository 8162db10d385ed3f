/**
 * Records the highest write-ahead log (WAL) position that each peer has reported, to detect a peer that restarts with
 * lost data (docs/protocol.md rule 2a). The positions are persisted with the next commit, because that commit may
 * depend on them.
 */
import { violated, type OnFatal } from '../../core/invariants.js';
import { dataLossEvidence, peerPositionViolation, type ReportedWalPosition } from '../../core/members/wal-position.js';
import type { ProcessId } from '../../core/register/ballot.js';
import type { LinkEnd } from '../../ports/peers.js';

/** Placeholder for a frame whose membership epoch is unknown. */
export const NO_EPOCH = 0;

export class PeerWalPositions {
  readonly #self: string;
  readonly #onFatal: OnFatal;
  /** A peer's position never decreases while its WAL ID stays the same (`peer-position-never-decreases`). */
  readonly #logs: Map<string, ReportedWalPosition>;
  /** The ID of each peer's current process, which changes on every restart. */
  readonly #present = new Map<string, string>();
  /** IDs of peer processes that a restart has replaced. They may not connect again. */
  readonly #fenced = new Set<string>();
  /**
   * The epoch in which each peer's WAL was replaced. Positions from earlier epochs are ignored, because they may come
   * from a dead process's delayed messages and refer to the old WAL.
   */
  readonly #replacedIn = new Map<string, number>();
  /** The WAL IDs in the newest membership configuration, which may not be durable yet. */
  #expected: ReadonlyMap<string, string> = new Map();
  #isWritten = true;

  /** `logs` holds the positions that were persisted before the restart. */
  constructor(self: string, logs: Readonly<{ [node: string]: ReportedWalPosition }>, onFatal: OnFatal) {
    this.#self = self;
    this.#onFatal = onFatal;
    this.#logs = new Map(Object.entries(logs));
  }

  /**
   * Registers a peer's newly connected process and blocks that peer's earlier processes (docs/protocol.md rule 2b).
   * Returns false if the connecting process has already been replaced by a later one.
   */
  met({ process: { node, incarnation }, log }: LinkEnd): boolean {
    if (this.#fenced.has(incarnation)) return false;
    const before = this.#present.get(node);
    if (before !== undefined && before !== incarnation) this.#fenced.add(before);
    this.#present.set(node, incarnation);
    if (
      this.lossEvidence({ process: { node, incarnation }, log }) === undefined &&
      this.#logs.get(node)?.incarnation !== incarnation
    ) {
      this.#replacedIn.delete(node);
      this.#record(node, { log: log.log, position: log.position, incarnation });
    }
    return true;
  }

  isPresent({ node, incarnation }: ProcessId): boolean {
    return this.#present.get(node) === incarnation;
  }

  /**
   * Records the WAL position that a peer reported in membership epoch `epoch` or later. Ignores a report that may
   * predate a replacement of the peer's WAL.
   */
  heard({ node, incarnation }: ProcessId, position: number, epoch: number): void {
    if (epoch < (this.#replacedIn.get(node) ?? NO_EPOCH)) return;
    this.#replacedIn.delete(node);
    const known = this.#logs.get(node);
    if (known?.incarnation === incarnation && position > known.position)
      this.#record(node, { log: known.log, position, incarnation });
  }

  /** Returns evidence that the peer has lost data, or undefined if there is none. */
  lossEvidence({ process: { node, incarnation }, log }: LinkEnd): string | undefined {
    const known = this.#logs.get(node);
    return known === undefined || known.incarnation === incarnation
      ? undefined
      : dataLossEvidence(log, this.#self, known);
  }

  /** Records that the cluster replaced the peer's WAL with `log`, in `epoch` or later. */
  replaced(node: string, log: string, epoch: number): void {
    if (this.#logs.get(node)?.log === log) return;
    this.#replacedIn.set(node, epoch);
    this.#record(node, { log, position: 0, incarnation: this.#present.get(node) ?? '' });
  }

  /**
   * Persists new WAL IDs in the same commit as the configuration that introduces them. Otherwise, after a restart, this
   * node would check a recovered peer against its old WAL and wrongly report data loss.
   */
  expect(logs: ReadonlyMap<string, string>): void {
    this.#expected = logs;
    this.#isWritten = false;
  }

  /** Returns the peers' WAL positions to persist with the next commit, or undefined if they have not changed. */
  unwritten(): { readonly [node: string]: ReportedWalPosition } | undefined {
    if (this.#isWritten) return undefined;
    this.#isWritten = true;
    const logs = new Map(this.#logs);
    for (const [node, log] of this.#expected)
      if (logs.get(node)?.log !== log) logs.set(node, { log, position: 0, incarnation: '' });
    return Object.fromEntries(logs);
  }

  #record(node: string, log: ReportedWalPosition): void {
    const before = this.#logs.get(node);
    const invariant = peerPositionViolation(before, log);
    if (invariant !== undefined) violated(this.#onFatal, invariant, { peer: node, before, after: log });
    this.#logs.set(node, log);
    this.#isWritten = false;
  }
}
