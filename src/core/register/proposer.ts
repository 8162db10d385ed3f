/**
 * The CASPaxos proposer: the prepare and accept rounds for one key (docs/protocol.md rules 7, 10 and 13). It is a state
 * machine that takes replies and timeouts and returns the next action, without doing I/O.
 *
 * Each proposer commits one batch of operations. With an empty batch it runs an identity round, which commits the
 * current state again under a new ballot.
 */
import {
  compareBallots,
  maxBallot,
  NO_BALLOT,
  sameBallot,
  type Ballot,
  type Micros,
  type ProcessId,
} from './ballot.js';
import { adopt, mayAdopt, type RepairSeed } from './adopt-state.js';
import { isDamaged } from './damaged-record.js';
import { countBits, majority } from '../level.js';
import { applyOperations, recordedEntries, writesValue, type Outcome } from './mutation.js';
import type { EncodedHistory, OpHistory, OutcomeLookup } from './op-history.js';
import { ProposedHistory } from './proposed-history.js';
import type { PromiseReply, ReplyOrUnreachable } from './peer-message.js';
import { highestBallotOf, type Nack, type ReplicaRecord } from './register.js';
import { SeenBallots, type Skew } from './seen-ballots.js';
import { State } from './state.js';
import type { Operation } from './operation.js';
import type { RetainedOutcomes } from './retained-outcomes.js';

export interface ProposerOptions {
  readonly self: ProcessId;
  /** The ids of the key's replicas in hash ring order, including this node. */
  readonly replicas: readonly string[];
  readonly operations: readonly Operation[];
  /** For each operation, whether an earlier attempt of this coordinator may have applied it. */
  readonly mayHaveApplied?: readonly boolean[] | undefined;
  /** True at consistency level ALL: after a majority has accepted, wait for the remaining replicas too (rule 10). */
  readonly waitForAll: boolean;
  /** Makes this process the next owner, even if the primary promises (rule 7c). */
  readonly takesOwnership?: boolean | undefined;
  readonly windowSize: number;
  readonly lifetime: Micros;
  /** Returns true if the time given to `onReply` may not expire a value (rule 30b). */
  readonly postponesExpiry?: (() => boolean) | undefined;
  /** Returns the retained outcomes that a state derived from `base` starts from. Default: none. */
  readonly retainedAfter?: ((base: State) => RetainedOutcomes | null) | undefined;
  /** Returns the local replica's history of a state. Without it, the proposer neither uses nor sends one. */
  readonly historyAt?: ((accepted: Ballot) => OpHistory | undefined) | undefined;
  /** The maximum clock skew (D in docs/protocol.md rule 1). */
  readonly clockBound: Micros;
  /** A state supplied by repair, which is adopted if it is newer than those of the replicas. */
  readonly seed?: RepairSeed | undefined;
  /** The replica being repaired. The prepare round waits for its promise (rule 16). */
  readonly requiredReplica?: string | undefined;
  /** The number of promises required. Defaults to a majority; a policy change requires all (rule 19). */
  readonly promises?: number | undefined;
}

/** An action that the proposer returns for node/requests/slow-path to perform. */
export type Step =
  /**
   * Send an accept to every replica, the local one first. `base` is the ballot of the state that the proposal builds
   * on, or NO_BALLOT.
   */
  | {
      readonly do: 'accept';
      readonly ballot: Ballot;
      readonly state: State;
      readonly above: Ballot;
      readonly base: Ballot;
      readonly history: EncodedHistory | undefined;
    }
  /**
   * Send a prepare. `above` is the existing ballot to exceed; citing it lets replicas allow a ballot that is ahead of
   * their clocks (rule 1).
   */
  | { readonly do: 'prepare'; readonly ballot: Ballot; readonly above: Ballot }
  /** The round failed. Retry with a new ballot after a random backoff, unless the deadline has passed. */
  | { readonly do: 'retry' }
  | { readonly do: 'finish' };

/** Why a proposer ended without its batch being chosen. */
type ProposerFailure = 'unavailable' | 'skew' | 'alarm' | 'timeout' | 'damaged';

type Phase = 'idle' | 'preparing' | 'accepting' | 'chosen' | 'finished';

/**
 * The proposer gives up after this many rounds fail on damaged records. A replica that finds its record damaged fetches
 * an intact copy at once, so a retry usually succeeds.
 */
const DAMAGED_ROUNDS_MAX = 4;

export class Proposer {
  readonly #options: ProposerOptions;
  readonly #allReplicasMask: number;
  #phase: Phase = 'idle';
  /** Numbers the rounds, so that late replies to earlier rounds are ignored. */
  #attempt = 0;
  #ballot: Ballot = NO_BALLOT;
  #state: State = State.absent(0);
  /** The ballot of the adopted state from which `#state` was derived. */
  #baseBallot: Ballot = NO_BALLOT;
  #history: ProposedHistory | undefined;
  #promises: (PromiseReply | undefined)[] = [];
  #acceptedMask = 0;
  /**
   * A bitmask of the replicas that hold a newer state. They count as acknowledgements at level ALL, but not as votes
   * for this proposal (rule 6c).
   */
  #supersededMask = 0;
  #refusedMask = 0;
  #unreachableMask = 0;
  /** A bitmask of the replicas that refused because their record is damaged (rule 28a). */
  #damagedMask = 0;
  #damagedRounds = 0;
  #unansweredMask = 0;
  readonly #seenBallots: SeenBallots;
  /** The competing ballot that this attempt's ballot must exceed. */
  #ballotToExceed: Ballot = NO_BALLOT;
  #outcomes: readonly Outcome[] = [];
  #mayHaveApplied: readonly boolean[];
  #rounds = 0;
  #isBlocked = false;
  #isBackdated = false;
  /** A bitmask of the replicas whose state superseded a backdated round. Later rounds must include it (rule 24d). */
  #newerStateMask = 0;
  #failure: ProposerFailure | undefined;

  constructor(options: ProposerOptions) {
    this.#options = options;
    this.#allReplicasMask = 2 ** options.replicas.length - 1;
    this.#seenBallots = new SeenBallots(options.clockBound);
    this.#mayHaveApplied = options.mayHaveApplied ?? [];
  }

  get attempt(): number {
    return this.#attempt;
  }

  /** True once the proposer has ended. The caller must not send further messages for it. */
  get isFinished(): boolean {
    return this.#phase === 'finished';
  }

  get isChosen(): boolean {
    return this.#phase === 'chosen';
  }

  /**
   * True if a majority accepted a write at level ALL, but one replica rejected it for a higher promised ballot and
   * needs repair (rule 10).
   */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  get rounds(): number {
    return this.#rounds;
  }

  /** Why the proposer failed, or undefined if `outcomes` is valid. */
  get failure(): ProposerFailure | undefined {
    return this.#failure;
  }

  /** Whether an accept that applies this operation was sent. If so, a failure means an unknown outcome (rule 7f). */
  mayHaveApplied(operation: number): boolean {
    return this.#mayHaveApplied[operation] === true;
  }

  get outcomes(): readonly Outcome[] {
    return this.#outcomes;
  }

  /** The ballot and state that a majority accepted. A read that needed a consensus round returns this state. */
  get chosen(): { readonly ballot: Ballot; readonly state: State } {
    return { ballot: this.#ballot, state: this.#state };
  }

  get chosenHistory(): OutcomeLookup | undefined {
    return this.#history?.chosen;
  }

  /** The latest operation timestamp that any replica reported in the prepare round. */
  get maxOpTime(): Micros {
    return this.#promises.reduce((latest, promise) => Math.max(latest, promise?.maxOpTime ?? 0), 0);
  }

  /** A bitmask of the replicas known to have accepted the proposal. */
  get acceptedMask(): number {
    return this.#acceptedMask;
  }

  /** A bitmask of the replicas known to hold the proposed state or a newer one. */
  get acknowledgedMask(): number {
    return this.#acceptedMask | this.#supersededMask;
  }

  /** The ballot that the next prepare must exceed (rule 1). */
  get above(): Ballot {
    return this.#seenBallots.above;
  }

  /** The clock skew that a replica reported, if the last round failed because of it. */
  get skew(): Skew | undefined {
    return this.#seenBallots.skew;
  }

  /** Notes the local record's highest ballot, so that the next prepare exceeds it. */
  observe(record: ReplicaRecord, now: Micros): void {
    this.#seenBallots.see(highestBallotOf(record), now);
  }

  /** Whether an operation writes a value when applied to the last adopted state. */
  get writesValue(): boolean {
    return this.#outcomes.some(writesValue);
  }

  /**
   * Starts a prepare round (rule 7a). `ballot` must be new, and exceed {@link above} and every operation's time. A
   * backdated ballot may precede the operations, but the round asks for a retry if one of them writes (rule 24b).
   */
  prepare(ballot: Ballot, isBackdated = false): Step {
    this.#isBackdated = isBackdated;
    this.#ballotToExceed = this.above;
    this.#beginRound('preparing', ballot);
    this.#promises = [];
    return { do: 'prepare', ballot, above: this.#ballotToExceed };
  }

  /** Handles a reply to the messages of round `attempt`. `now` is the local clock. */
  onReply(attempt: number, from: string, reply: ReplyOrUnreachable, now: Micros): Step | undefined {
    const index = this.#options.replicas.indexOf(from);
    if (attempt !== this.#attempt || index < 0 || this.#phase === 'finished' || this.#phase === 'idle')
      return undefined;
    const bit = 2 ** index;
    this.#unansweredMask &= ~bit;
    switch (reply.kind) {
      case 'promised':
        if (this.#phase === 'preparing') this.#promises[index] = reply;
        break;
      case 'accepted':
        if (this.#phase !== 'preparing') this.#acceptedMask |= bit;
        break;
      case 'nack':
        this.#onNack(bit, reply, now);
        break;
      case 'skew':
        this.#seenBallots.refusedByClock(bit, { replica: from, ahead: this.#ballot.time - reply.clock });
        this.#refusedMask |= bit;
        break;
      case 'unreachable':
        this.#unreachableMask |= bit;
        this.#refusedMask |= bit;
        break;
      case 'alarm':
        return this.#fail('alarm');
      default:
        if (reply.kind === 'refused' && reply.code === 'UNAVAILABLE') this.#damagedMask |= bit;
        this.#refusedMask |= bit;
    }
    return this.#phase === 'preparing' ? this.#afterPromise(now) : this.#afterAccept();
  }

  /** Handles the timeout of the current round. */
  onAttemptTimeout(): Step | undefined {
    if (this.#phase === 'chosen') return this.#finish();
    if (this.#phase === 'finished' || this.#phase === 'idle') return undefined;
    return this.#retry(this.#unansweredMask | this.#unreachableMask);
  }

  /** Ends the proposal when the request's deadline passes. It fails unless a majority has already accepted. */
  onDeadline(): Step | undefined {
    if (this.#phase === 'chosen') return this.#finish();
    if (this.#phase === 'finished') return undefined;
    if (this.#phase !== 'idle') this.#attemptFailed(this.#unansweredMask | this.#unreachableMask);
    return this.#fail(this.skew === undefined ? 'timeout' : 'skew');
  }

  /** Fails after a second round of clock skew rejections, since further retries would not help. */
  giveUpSkewed(): Step {
    return this.#fail('skew');
  }

  #onNack(bit: number, nack: Nack, now: Micros): void {
    this.#seenBallots.see(maxBallot(nack.promised, nack.accepted), now, bit);
    if (this.#phase === 'preparing') {
      // A duplicated prepare is rejected with our own ballot, which is not a refusal (rule 4).
      if (!sameBallot(nack.promised, this.#ballot)) this.#refusedMask |= bit;
    } else if (compareBallots(nack.accepted, this.#ballot) > 0) this.#supersededMask |= bit;
    else this.#refusedMask |= bit;
  }

  #afterPromise(now: Micros): Step | undefined {
    const promises = this.#promises.filter((promise) => promise !== undefined);
    const { replicas, requiredReplica } = this.#options;
    const needed = this.#options.promises ?? majority(replicas.length);
    const required =
      this.#newerStateMask |
      (requiredReplica !== undefined && replicas.includes(requiredReplica)
        ? 2 ** replicas.indexOf(requiredReplica)
        : 0);
    const missing = required & ~this.#promisedMask;
    if (this.#mayReplaceLostValue && (promises.length < needed || !mayAdopt(promises, replicas.length)))
      return this.#unansweredMask === 0 ? this.#replaceLostValue(promises, now) : undefined;
    if (promises.length < needed || missing !== 0) {
      const isLost = replicas.length - countBits(this.#refusedMask) < needed || (this.#refusedMask & missing) !== 0;
      return isLost ? this.#onRoundLost() : undefined;
    }
    return mayAdopt(promises, replicas.length) ? this.#adopt(promises, now) : this.#awaitIntactState();
  }

  /** Whether this is the last try of writes at ONE on a key whose value no replica could repair (rule 28f). */
  get #mayReplaceLostValue(): boolean {
    const { operations } = this.#options;
    const isAtOne = operations.length > 0 && operations.every(({ form }) => form === 'lww');
    return isAtOne && !this.#isBackdated && this.#damagedRounds === DAMAGED_ROUNDS_MAX - 1;
  }

  #replaceLostValue(promises: readonly PromiseReply[], now: Micros): Step {
    if ((this.#promisedMask | this.#damagedMask) !== this.#allReplicasMask) return this.#onRoundLost();
    const hasIntact = promises.some((promise) => !isDamaged(promise));
    this.#apply(hasIntact ? adopt(promises).base : State.absent(0), this.#ballot, null, now);
    if (!this.writesValue) return this.#fail('damaged');
    this.#state = this.#state.with({ blind: true, retained: null });
    return this.#propose(this.#ballot, undefined);
  }

  #awaitIntactState(): Step | undefined {
    if ((this.#promisedMask | this.#refusedMask) !== this.#allReplicasMask) return undefined;
    return (this.#refusedMask & ~this.#unreachableMask & ~this.#damagedMask) === 0
      ? this.#onDamage()
      : this.#onRoundLost();
  }

  #adopt(promises: readonly PromiseReply[], now: Micros): Step {
    const { accepted, base } = adopt(promises, this.#options.seed);
    const { historyAt, operations } = this.#options;
    this.#baseBallot = accepted;
    const earlier = { base: accepted, above: this.#ballotToExceed };
    this.#history = historyAt && new ProposedHistory(this.#ballot, earlier, promises, historyAt(accepted));
    this.#apply(base, this.#ballot, this.#nextOwner(), now);
    if (this.#isBackdated && this.writesValue) return this.#retry(this.#unreachableMask);
    const agreed = promises.every((promise) => sameBallot(promise.accepted, accepted) && !isDamaged(promise));
    // If a last-writer-wins write was skipped as outdated, still run the accept round: a replica may hold that write
    // under a higher ballot than the current value's.
    const supersedes = this.#outcomes.some((outcome) => outcome.kind === 'applied' && outcome.superseded === true);
    if (this.#state !== base || !agreed || supersedes || this.#options.waitForAll)
      return this.#propose(
        this.#ballot,
        this.#history?.forAccept(base, this.#state, recordedEntries(operations, this.#outcomes), now),
      );
    // Skip the accept round: the state is unchanged and a majority already holds it (rule 7d).
    this.#acceptedMask = this.#promisedMask;
    this.#ballot = accepted;
    return this.#finish();
  }

  get #promisedMask(): number {
    return this.#promises.reduce((mask, promise, index) => (promise ? mask | (2 ** index) : mask), 0);
  }

  #afterAccept(): Step | undefined {
    if (this.#phase === 'accepting') {
      if (countBits(this.#acceptedMask) >= majority(this.#options.replicas.length)) this.#phase = 'chosen';
      else return this.#isMajorityLost(this.#refusedMask | this.#supersededMask) ? this.#onRoundLost() : undefined;
    }
    if (!this.#options.waitForAll) return this.#finish();
    return this.#waitForTheRest();
  }

  /** Waits for the remaining replicas at level ALL, except unreachable or clock-skewed ones (rule 10). */
  #waitForTheRest(): Step | undefined {
    const newer = this.#isBackdated ? this.#supersededMask : 0;
    this.#newerStateMask |= newer;
    const acknowledged = this.acknowledgedMask & ~newer;
    const absent = this.#unreachableMask | this.#seenBallots.skewed;
    if ((acknowledged | absent) === this.#allReplicasMask) return this.#finish();
    const blocked = (this.#refusedMask | newer) & ~acknowledged & ~absent;
    if (blocked === 0) return undefined;
    // A replica rejected the accept. A round with no operations only serves to copy the current value to every replica,
    // so retry with a higher ballot.
    if (this.#options.operations.length === 0) return this.#retry(this.#unreachableMask);
    this.#isBlocked = true;
    return this.#finish();
  }

  #propose(ballot: Ballot, history: EncodedHistory | undefined): Step {
    this.#beginRound('accepting', ballot);
    const before = this.#mayHaveApplied;
    this.#mayHaveApplied = this.#outcomes.map((outcome, index) => before[index] === true || outcome.kind === 'applied');
    return { do: 'accept', ballot, state: this.#state, above: this.#ballotToExceed, base: this.#baseBallot, history };
  }

  #beginRound(phase: Phase, ballot: Ballot): void {
    this.#phase = phase;
    this.#attempt += 1;
    this.#rounds += 1;
    this.#ballot = ballot;
    this.#unansweredMask = this.#allReplicasMask;
    this.#acceptedMask = 0;
    this.#supersededMask = 0;
    this.#refusedMask = 0;
    this.#unreachableMask = 0;
    this.#damagedMask = 0;
    this.#seenBallots.attemptBegins();
  }

  #apply(base: State, ballot: Ballot, owner: ProcessId | null, now: Micros): void {
    const { operations, windowSize, lifetime } = this.#options;
    const retained = this.#options.retainedAfter?.(base);
    const { state, outcomes } = applyOperations(base, operations, {
      ballot,
      owner,
      now,
      postponesExpiry: this.#options.postponesExpiry?.(),
      windowSize,
      lifetime,
      retained,
      history: this.#history?.adopted,
    });
    this.#state = state;
    this.#outcomes = outcomes;
  }

  /**
   * Picks the process that may skip the prepare round on the next write: the key's primary replica if it promised,
   * otherwise this process (rule 7c).
   */
  #nextOwner(): ProcessId {
    const { self, replicas, takesOwnership } = this.#options;
    const primary = takesOwnership === true ? undefined : this.#promises[0];
    return primary === undefined ? self : { node: replicas[0]!, incarnation: primary.incarnation };
  }

  #isMajorityLost(lost: number): boolean {
    const { length } = this.#options.replicas;
    return length - countBits(lost) < majority(length);
  }

  #onRoundLost(): Step {
    if (this.#isMajorityLost(this.#unreachableMask)) return this.#fail('unavailable');
    return this.#isMajorityLost(this.#damagedMask | this.#unreachableMask)
      ? this.#onDamage()
      : this.#retry(this.#unreachableMask);
  }

  #onDamage(): Step {
    return (this.#damagedRounds += 1) < DAMAGED_ROUNDS_MAX ? this.#retry(this.#unreachableMask) : this.#fail('damaged');
  }

  /**
   * Records a failed round. A round that only rewrites the current value at level ALL needs every replica; other rounds
   * need a majority.
   */
  #attemptFailed(absent: number): void {
    const needsAll = this.#options.waitForAll && this.#options.operations.length === 0;
    this.#seenBallots.attemptFailed((lost) => needsAll || this.#isMajorityLost(absent | lost));
  }

  #retry(absent: number): Step {
    this.#attemptFailed(absent);
    if (this.#acceptedMask !== 0 || this.#promises.length > 0) this.#seenBallots.raiseTo(this.#ballot);
    this.#phase = 'idle';
    this.#attempt += 1;
    return { do: 'retry' };
  }

  #fail(failure: ProposerFailure): Step {
    this.#failure = failure;
    return this.#finish();
  }

  #finish(): Step {
    this.#phase = 'finished';
    return { do: 'finish' };
  }
}
