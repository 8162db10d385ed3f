/** Planted bugs in startup recovery and membership changes (docs/protocol.md rules 2, 18 and 31). */
import type { Mutant, Patch } from './mutant.js';

const LEAVES_WITH_ALL: Patch = {
  file: 'core/placement/ring',
  find: 'return replicas.includes(leavingPlaceholder(node));',
  by: 'return false;',
};

const PROMISES_NOT_SETTLED: readonly Patch[] = [
  {
    file: 'node/members/majority-record',
    find: 'if (isSame && sameBallot(found.promised, accepted))',
    by: 'if (isSame)',
  },
  {
    file: 'node/members/majority-record',
    find: 'const isSettledLocally = !isNoBallot(accepted) && sameBallot(promised, accepted)',
    by: 'const isSettledLocally = !isNoBallot(accepted)',
  },
];

const COPIED_UNSETTLED: Patch = {
  file: 'node/members/majority-record',
  find: 'const replicas = ring.replicasOf(key);',
  by: 'return context.replica.durable(key, ({ accepted, state, maxOpTime }) => done({ accepted, state, maxOpTime })); const replicas = [];',
};

const EPOCH_UNCHECKED: Patch = {
  file: 'node/peers/peer-service',
  find: 'frame.epochs.config === own.config',
  by: 'true',
};

/** A voter also fetches newer records whenever a contact begins (rule 9), which soon repairs a faulty start. */
const NO_CATCH_UP_ON_CONTACT: Patch = {
  file: 'node/background-tasks',
  find: 'this.#antiEntropy.catchUpWith(peer);',
  by: '',
};

const START_MUTANTS: readonly Mutant[] = [
  {
    name: 'startup catch-up (rule 2d) skipped',
    file: 'node/members/member-lifecycle',
    find: 'return this.#learn(false);',
    by: 'return this.#becomeVoter();',
    and: [NO_CATCH_UP_ON_CONTACT],
  },
  {
    name: 'startup catch-up (rule 2d) skipped for an outgoing replica',
    file: 'node/members/local-membership',
    find: 'isArcStoredOn(arc, node);',
    by: 'arc.replicas.includes(node) || arc.learners.includes(node);',
  },
  {
    name: 'repair by a node that does not vote',
    file: 'node/repair/periodic-task',
    find: 'this.isStopped = true; } start() {',
    by: 'this.isStopped = false; } start() {',
    and: [{ file: 'node/peers/peer-links', find: 'peer.view?.reachesCaller !== true ||', by: '' }],
  },
  {
    name: 'a policy written before the startup WAL check',
    file: 'node/policy/policy-manager',
    find: 'if (this.#isStarted) this.#write();',
    by: 'this.#write();',
  },
  {
    name: 'catch-up drops records below the ballot floor',
    file: 'core/register/replica-catch-up',
    find: 'const record = raiseToFloor(before, floor);',
    by: "const none = { time: 0, node: '', incarnation: '', sub: 0 }; const record = raiseToFloor(compareBallots(before.accepted, floor) > 0 ? before : { promised: none, accepted: none, state: null, maxOpTime: 0 }, floor);",
    and: [NO_CATCH_UP_ON_CONTACT],
  },
  {
    name: 'startup WAL check waits for only a majority',
    file: 'node/members/peer-wal-reports',
    find: 'get isWaiting() {',
    by: 'get isWaiting() { return false;',
  },
  {
    name: 'acknowledgements from before a restart accepted',
    file: 'node/peers/peer-wal-positions',
    find: 'return this.#incarnationByPeer.get(node) === incarnation;',
    by: 'return true;',
  },
  {
    name: 'a WAL position reported before it is durable',
    file: 'node/log/wal-store',
    find: 'return this.#deps.log.durable;',
    by: 'return this.#deps.log.durable + (this.#isWriting ? 1 : 0);',
  },
  {
    name: 'a WAL shorter than its reported position is trusted',
    file: 'core/members/wal-position',
    find: 'if (found.position >= heard.position)',
    by: 'if (true)',
  },
];

const REBALANCE_MUTANTS: readonly Mutant[] = [
  { name: 'a node leaves without handing off its records', ...LEAVES_WITH_ALL },
  {
    name: 'the learner votes early',
    file: 'node/members/rebalancer',
    find: 'get #progressPermille() {',
    by: 'get #progressPermille() { return 1000;',
  },
  {
    name: 'votes not restored although another voter is dead',
    file: 'node/members/rebalancer',
    find: 'return this.#change(epoch, withVotesRestored);',
    by: 'return;',
  },
  { name: 'the epoch not checked', ...EPOCH_UNCHECKED },
  {
    name: 'a membership configuration used before it is durable',
    file: 'node/members/local-membership',
    find: 'context.replica.whenWritten(use);',
    by: 'use();',
  },
  {
    name: 'a learner copies from only one voter',
    file: 'node/members/member-lifecycle',
    find: 'if (isReplacement && ring.hasMajorities(this.voterId.node, [...this.#syncedPeers]))',
    by: 'if (isReplacement && this.#syncedPeers.size > 0)',
    and: [COPIED_UNSETTLED],
  },
  { name: 'a local record copied instead of the committed one', ...COPIED_UNSETTLED, and: [NO_CATCH_UP_ON_CONTACT] },
  {
    name: 'pending promises not resolved before a copy',
    ...PROMISES_NOT_SETTLED[0]!,
    and: PROMISES_NOT_SETTLED.slice(1),
  },
  { name: 'pending promises not resolved, and the epoch not checked', ...EPOCH_UNCHECKED, and: PROMISES_NOT_SETTLED },
  {
    name: 'a replica dropped without the final catch-up',
    file: 'node/members/rebalancer',
    find: 'return isSettling && !isReplaced',
    by: 'return false && !isReplaced',
    and: [LEAVES_WITH_ALL],
  },
  {
    name: 'a learner keeps a stale record below the ballot floor',
    file: 'core/register/replica-catch-up',
    find: 'isNoBallot(accepted) ? floor : accepted) > 0;',
    by: 'accepted) > 0;',
    and: [
      {
        file: 'node/members/majority-record',
        find: 'if (rounds === 0)',
        by: 'if (isNoBallot(accepted)) return done({ accepted, state, maxOpTime }); if (rounds === 0)',
      },
    ],
  },
  {
    name: 'votes revoked although a key loses its majority',
    file: 'core/members/membership-config',
    find: '!hasMajoritiesWithout(layout, lost) || intermediateStepProblem(layout, goal, lost) !== undefined',
    by: 'false',
  },
  {
    name: 'no catch-up after a range is streamed',
    file: 'node/members/sync/learner',
    find: 'isCopied ? this.#confirmWithMajority(task, ended)',
    by: 'isCopied && this.#bulkCopy.hasStreamed ? ended(true) : isCopied ? this.#confirmWithMajority(task, ended)',
    and: [
      {
        file: 'node/members/sync/bulk-copy',
        find: 'streams.unshift(stream);',
        by: 'streams.unshift(stream); this.hasStreamed = true;',
      },
    ],
  },
  {
    name: 'recent changes trusted without comparing the remainders',
    file: 'node/repair/recent-listing',
    find: 'remainders[at] !== reply.remainders[at]',
    by: 'false',
  },
  {
    name: 'maxOpTime not copied to a learner',
    file: 'core/register/replica-catch-up',
    find: 'const latest = Math.max(before.maxOpTime, maxOpTime);',
    by: 'const latest = Math.max(before.maxOpTime, state?.opTimeMax ?? 0);',
    and: [
      {
        file: 'core/register/replica-catch-up',
        find: 'return { promised: accepted, accepted, state, maxOpTime };',
        by: 'return { promised: accepted, accepted, state, maxOpTime: state?.opTimeMax ?? 0 };',
      },
    ],
  },
];

const SECOND_CLUSTER = 'node/members/second-cluster';

export const SECOND_CLUSTER_MUTANTS: readonly (Mutant & { readonly caughtBy: string })[] = [
  {
    name: 'a second cluster that keeps serving',
    file: SECOND_CLUSTER,
    find: 'onFound();',
    by: ';',
    caughtBy: 'a node that founds a second cluster stops, keeps its writes and leaves the first cluster intact',
  },
  {
    name: 'a re-created cluster stopped by a leftover node',
    file: SECOND_CLUSTER,
    find: 'founders.length >= majority(caller.members.length)',
    by: 'false',
    caughtBy: 'leftover nodes stop no cluster that most of its members have re-created',
  },
  {
    name: 'a changed cluster stopped by a leftover node',
    file: SECOND_CLUSTER,
    find: '!isFoundingConfig(config)',
    by: 'false',
    caughtBy: 'a leftover node with a higher epoch stops no cluster that has changed',
  },
  {
    name: 'a first cluster stopped by a newer node',
    file: SECOND_CLUSTER,
    find: 'caller.createdAtMs >= createdAtMs',
    by: 'false',
    caughtBy: 'a second cluster that has grown does not stop the first',
  },
  {
    name: 'a first cluster stopped by a node that does not know its members',
    file: SECOND_CLUSTER,
    find: 'caller.members.includes(node)',
    by: 'true',
    caughtBy: 'a second cluster with slow clocks does not stop a cluster that has other members',
  },
  {
    name: 'a first cluster stopped by a node that has never voted',
    file: SECOND_CLUSTER,
    find: 'caller.createdAtMs === undefined',
    by: 'false',
    caughtBy: 'a node that has waited to join since before a cluster was founded does not stop it',
  },
  {
    name: 'a second cluster assumed without a majority',
    file: SECOND_CLUSTER,
    find: 'latest?.epoch === config.epoch',
    by: 'true',
    caughtBy: 'a member that missed a join is not stopped by the new member',
  },
];

export const MEMBER_MUTANTS: readonly Mutant[] = [...START_MUTANTS, ...REBALANCE_MUTANTS, ...SECOND_CLUSTER_MUTANTS];
