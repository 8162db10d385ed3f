/**
 * Planted bugs in request coordination: single-round writes, two-phase Paxos writes, last-writer-wins writes and reads.
 */
import type { Mutant } from './mutant.js';

const CONDITION = 'if (this.#state !== base || !agreed || supersedes || this.#options.waitForAll)';

export const PATH_MUTANTS: readonly Mutant[] = [
  {
    name: 'write order: an owner write under an old ballot',
    file: 'node/replica/owner-path',
    find: 'terms.ordersByTime === true',
    by: 'false',
  },
  {
    name: 'write order: an old value under a current ballot',
    file: 'node/requests/slow-path',
    find: 'if (this.#shouldBackdate(record))',
    by: 'if (false)',
  },
  {
    name: 'write order: a new value under a backdated ballot',
    file: 'core/register/proposer',
    find: 'this.#isBackdated && this.writesValue',
    by: 'false',
  },
  {
    name: 'write order: a newer state left out of a round at ALL',
    file: 'core/register/proposer',
    find: 'this.#isBackdated ? this.#supersededMask : 0',
    by: '0',
  },
  {
    name: 'an increment replayed with the latest result',
    file: 'core/register/mutation',
    find: 'draft.window.counterOf(entry)',
    by: 'draft.window.counterOf(draft.window.entries().at(-1) ?? entry)',
  },
  {
    name: 'an increment missing from the log',
    file: 'node/replica/owner-path',
    find: 'if (change.isFramed)',
    by: 'if (true)',
  },
  {
    name: 'a rejected write of a batch counted as applied',
    file: 'node/requests/request-batch',
    find: 'excepted?.has(index) === true',
    by: 'false',
  },
  {
    name: 'an owner write applied to the wrong parent state',
    file: 'node/replica/owner-path',
    find: 'if (!sameBallot(entry.record.accepted, parent))',
    by: 'if (entry.record.state === null)',
  },
  {
    name: 'a discarded owner write confirmed by an earlier one',
    file: 'core/register/ballot',
    find: '&& later.sub >= earlier.sub',
    by: '',
  },
  {
    name: 'a failed takeover reported as definite',
    file: 'node/requests/takeover',
    find: '|| !first.error.definite',
    by: '',
  },
  {
    name: 'a discarded owner write confirmed by another chain',
    file: 'core/register/ballot',
    find: 'later.time === earlier.time && later.incarnation === earlier.incarnation &&',
    by: '',
  },
  {
    name: 'a batch acknowledged before it is durable',
    file: 'node/peers/batch-handler',
    find: '(exceptions) => { replica.whenWritten(() => answer(exceptions));',
    by: '(exceptions) => { answer(exceptions);',
  },
  {
    name: 'a batch of quorum reads served by one replica',
    file: 'node/reads/read-batch',
    find: 'const { required } = this.plan;',
    by: 'const required = 1;',
  },
  {
    name: 'identity round skipped when replies disagree',
    file: 'core/register/proposer',
    find: '|| !agreed ||',
    by: '||',
  },
  {
    name: 'adopting by version',
    file: 'core/register/adopt-state',
    find: 'compareBallots(promise.accepted, best.accepted) > 0',
    by: '(promise.state?.version.time ?? 0) > (best.state?.version.time ?? 0)',
  },
  {
    name: 'fast read by version',
    file: 'core/register/quorum-read',
    find: 'if (sameBallot(accepted, this.#highestBallot))',
    by: 'if (sameBallot(accepted, this.#highestBallot) || (state !== null && state.version.time === this.#highestState?.version.time))',
  },
  {
    name: 'an unrelated newer state counted as a vote for a read repair',
    file: 'core/register/quorum-read',
    find: 'buildsOn(reply.accepted, this.#highestBallot)',
    by: 'compareBallots(reply.accepted, this.#highestBallot) > 0',
  },
  {
    name: 'a read that does not commit',
    file: 'core/register/quorum-read',
    find: 'if (!consistent || this.#highestState === null)',
    by: 'if (this.#highestBallot !== undefined)',
  },
  {
    name: 'a failed compare-and-set that does not commit',
    file: 'core/register/proposer',
    find: CONDITION,
    by: "if (this.#outcomes.length > 0 ? !this.#outcomes.every((o) => o.kind === 'mismatch') : !agreed || supersedes || this.#options.waitForAll)",
  },
  {
    name: 'a replay that does not commit',
    file: 'core/register/proposer',
    find: CONDITION,
    by: 'if ((this.#state !== base || !agreed || supersedes || this.#options.waitForAll) && !(this.#outcomes.length > 0 && this.#outcomes.every((o) => o.replayed === true)))',
  },
  {
    name: 'replies of two attempts mixed',
    file: 'core/register/proposer',
    find: 'attempt !== this.#attempt ||',
    by: '',
  },
  {
    name: '"failed" after a nacked accept',
    file: 'core/register/proposer',
    find: 'return this.#mayHaveApplied[operation] === true;',
    by: 'return false;',
  },
  {
    name: '"superseded" counted as accepted',
    file: 'core/register/proposer',
    find: 'this.#supersededMask |= bit;',
    by: 'this.#acceptedMask |= bit;',
  },
  {
    name: 'owner path without the owner check',
    file: 'core/register/owner-path',
    find: '|| !sameProcess(state.owner, self)',
    by: '',
  },
  {
    name: 'owner path with the node but not its incarnation',
    file: 'core/register/owner-path',
    find: '!sameProcess(state.owner, self)',
    by: 'state.owner.node !== self.node',
  },
  {
    name: 'owner path sent before the local install',
    file: 'node/replica/group-commit',
    find: 'else this.#applyToCache(change);',
    by: 'else this.#scheduleWrite();',
  },
  {
    name: 'LWW write retried at or below its ballot',
    file: 'node/requests/slow-path',
    find: 'Math.max(above.time, this.#opTime)',
    by: 'above.time',
  },
  {
    name: 'LWW write retried with a new ballot',
    file: 'node/writes/lww-call',
    find: 'const { operation } = request;',
    by: 'const { mint, clock } = this.#context; const operation = { ...request.operation, id: mint.mint(key, clock.physicalMicros()) };',
  },
  {
    name: 'a far-future ballot exceeded immediately',
    file: 'core/register/seen-ballots',
    find: 'else this.raiseTo(ballot);',
    by: 'this.raiseTo(ballot);',
  },
  {
    name: 'skew evidence ignored for a key written by a fast clock',
    file: 'core/register/register',
    find: 'skewEvidence !== undefined &&',
    by: 'skewEvidence === null &&',
  },
  {
    name: 'expiry by local clock',
    file: 'node/reads/read-call',
    find: 'if (this.#plan.consistent && this.#isExpired(result.state)) this.#settle();',
    by: 'if (this.#plan.consistent && this.#isExpired(result.state)) this.#answer({ ...result, state: result.state.with({ value: null, expiresAt: 0 }) }, this.#read.rounds);',
  },
  {
    name: 'weak state labelled linearizable',
    file: 'node/reads/read-receipt',
    find: 'state?.lww === true ||',
    by: '',
  },
  {
    name: 'a stale reply to a session not flagged',
    file: 'core/requests/value-reply',
    find: 'behind: after !== undefined && !satisfiesSession({ accepted, state }, after) ? true : undefined,',
    by: 'behind: undefined,',
  },
  {
    name: 'a superseded session write reported as effective',
    file: 'client/session/seen-versions',
    find: 'if (known !== undefined && compareBallots(accepted, known.accepted) < 0) return false;',
    by: '',
  },
  {
    name: 'a discarded owner write that fails definitely',
    file: 'node/writes/mutation-call',
    find: '!reply.error.definite ||',
    by: 'true ||',
  },
  {
    name: 'a write at ALL that keeps its key while it waits for a slow replica',
    file: 'node/requests/slow-path',
    find: '!this.#context.queue.hasWaiting(this.#plan.key)',
    by: 'true',
  },
];
