/**
 * The invariants that a node asserts about its own decisions (docs/protocol.md, "Invariants that nodes check"). Input
 * is never asserted: the protocol rules refuse or ignore a bad message, and a violation means that those rules are
 * wrong.
 */
export type Invariant =
  // Records
  | 'accepted-never-decreases'
  | 'promised-never-decreases'
  | 'max-op-time-never-decreases'
  | 'accept-keeps-promise'
  | 'accept-exceeds-floor'
  | 'one-state-per-ballot'
  | 'state-has-ballot'
  | 'purge-removes-only-tombstones'
  | 'floor-covers-purged-record'
  | 'floor-never-decreases'
  // WAL positions
  | 'wal-appends-in-sequence'
  | 'commit-is-in-wal'
  | 'checkpoint-is-within-wal'
  | 'peer-position-never-decreases'
  // Membership
  | 'epoch-never-decreases'
  | 'epoch-is-durable-before-use'
  | 'epoch-advances-by-one'
  | 'transactions-stay-enabled'
  | 'step-changes-one-member'
  | 'members-change-after-settling';

/** Stops the node. In a node process it does not return. */
export type OnFatal = (error: Error) => void;

export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';

  /** @param facts - are logged, so they may hold keys, ballots, positions and epochs, but never a value */
  constructor(
    readonly invariant: Invariant,
    readonly facts: object,
  ) {
    super(
      `The invariant ${invariant} was violated, which means a bug in Fulcrum or faulty hardware. The change was ` +
        'neither stored nor acknowledged. Keep node.log for a bug report, and start the node again. If it stops ' +
        'again, see "Invariant violation" in docs/operations/recovery.md.',
    );
  }
}

/**
 * Stops the node for a violated invariant. Throwing alone would not, because the servers turn an exception into an
 * error reply. The exception keeps the caller from continuing if `onFatal` returns.
 */
export function failInvariant(onFatal: OnFatal, invariant: Invariant, facts: object): never {
  const violation = new InvariantViolation(invariant, facts);
  onFatal(violation);
  throw violation;
}
