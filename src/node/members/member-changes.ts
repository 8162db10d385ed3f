/**
 * Handles operator requests to add or decommission nodes, change the replication factor or the zones, accept data loss,
 * or enable transactions (docs/protocol.md rules 18 and T13).
 */
import type { ErrorDetails } from '../../core/errors.js';
import type { OnFatal } from '../../core/invariants.js';
import { assertConfigChange } from '../../core/members/config-invariants.js';
import type { Layout, ConfigChange } from '../../core/members/rebalance-plan.js';
import { hasMajoritiesWithout } from '../../core/members/data-loss-estimate.js';
import {
  withLossAccepted,
  withMemberChange,
  withTransactions,
  type MembershipConfig,
} from '../../core/members/membership-config.js';
import type { RefusedChange } from '../../ports/admin.js';
import type { MembershipContext } from './context.js';
import type { MemberLifecycle } from './member-lifecycle.js';
import type { MembershipRegister } from './membership-register.js';

interface MemberChangesDeps {
  /** The cluster's initial layout. */
  readonly cluster: Omit<Layout, 'goal' | 'move'>;
  readonly members: Pick<MemberLifecycle, 'votes' | 'memberStatus' | 'config' | 'voterId' | 'adopt'>;
  readonly register: MembershipRegister;
  readonly context: MembershipContext;
  readonly onFatal: OnFatal;
}

/** Upper bound of the random amount by which accepting data loss raises the membership epoch. */
const EPOCH_JUMP_MAX = 2 ** 20;

export class MemberChanges {
  readonly #deps: MemberChangesDeps;

  constructor(deps: MemberChangesDeps) {
    this.#deps = deps;
  }

  get layout(): Layout {
    const { cluster, members } = this.#deps;
    const { nodes, replicas, addresses } = cluster;
    return members.config.layout ?? { nodes, replicas, addresses, goal: null, move: null };
  }

  /**
   * Requests a membership change. `done` receives the reason if the change is rejected, or undefined once it is
   * committed.
   */
  ask(change: ConfigChange, done: (refused: RefusedChange | undefined) => void): void {
    const { members, register, context } = this.#deps;
    if (change.kind === 'accept-loss') return this.#acceptLoss(change.lost, done);
    if (!members.votes) return done({ code: 'UNAVAILABLE', reason: members.memberStatus.reason });
    let refused: RefusedChange | undefined;
    const isReachable = (node: string): boolean => node === context.self.node || context.links.reachable(node);
    // Unreachable nodes are removed before their keys are copied, which leaves fewer copies for a while. So that a
    // brief outage does not cause this, a node counts as reachable if it is reachable now or when the change is
    // applied.
    const reachableBefore = this.layout.nodes.filter(isReachable);
    const answers = (node: string): boolean => reachableBefore.includes(node) || isReachable(node);
    const step = (config: MembershipConfig): MembershipConfig | undefined => {
      if (change.kind === 'enable-transactions') return withTransactions(config);
      const next = withMemberChange(config, this.layout, change, answers);
      if (typeof next !== 'string') return next;
      refused = { code: 'INVALID_ARGUMENT', reason: next };
      return undefined;
    };
    register.change(members.config, step, (config, error) => {
      if (config === undefined)
        done(
          refused ??
            changeFailure(
              error,
              this.layout.nodes.filter((node) => !isReachable(node)),
            ),
        );
      else members.adopt(config, () => done(undefined));
    });
  }

  /**
   * Declares the data of these nodes lost (docs/protocol.md rule 18i). No majority is available, so this node decides
   * alone and its peers adopt the result. A lost node that returns rejoins as a learner.
   */
  #acceptLoss(lost: readonly string[], done: (refused: RefusedChange | undefined) => void): void {
    const { members, context, onFatal } = this.#deps;
    const reason = this.#acceptLossProblem(lost);
    if (reason !== undefined) return done({ code: 'INVALID_ARGUMENT', reason });
    const jump = 1 + (Number.parseInt(context.random.hex64().slice(0, 8), 16) % EPOCH_JUMP_MAX);
    const config = withLossAccepted(members.config, lost, members.voterId, jump);
    assertConfigChange(onFatal, 'accept-loss', members.config, config);
    members.adopt(config, () => done(undefined));
  }

  /** Returns the reason to reject an accept-loss request, or undefined if it is valid. */
  #acceptLossProblem(lost: readonly string[]): string | undefined {
    const { members, context } = this.#deps;
    const { self, links } = context;
    const { nodes } = this.layout;
    const unknown = lost.filter((node) => !nodes.includes(node));
    if (unknown.length > 0) return `not a cluster member: ${unknown.join(', ')}`;
    if (lost.includes(self.node))
      return `${self.node} cannot declare its own data lost: send the request to a surviving node`;
    const others = nodes.filter((node) => node !== self.node && !lost.includes(node));
    const alive = lost.filter((node) => links.isUp(node) && links.isVoter(node));
    if (alive.length > 0) return `cannot declare a live voter lost: ${alive.join(', ')}`;
    const missing = others.filter((node) => !links.isUp(node) || !links.isVoter(node));
    if (missing.length > 0)
      return `these nodes are unreachable or not voting: ${missing.join(', ')}. Wait for them to recover, or declare them lost too`;
    if (!members.votes && members.memberStatus.phase !== 'in doubt') return members.memberStatus.reason;
    if (!members.votes && others.length > 0)
      return `${self.node} may have lost data itself: send the request to a voting node`;
    if (hasMajoritiesWithout(this.layout, lost) && members.votes)
      return 'every key still has a majority without these nodes: restart or remove them instead';
    return undefined;
  }
}

/** Explains a failed change. `error` comes from writing the configuration, and is undefined if the read failed. */
function changeFailure(error: ErrorDetails | undefined, absent: readonly string[]): RefusedChange {
  if (error?.definite === false)
    return { code: 'OUTCOME_UNKNOWN', reason: 'no majority confirmed the membership change' };
  const lostRace = error?.code === 'CONDITION_FAILED';
  const hint =
    absent.length === 0
      ? ''
      : `. Start ${absent.join(', ')}, or see "fulcrum members --accept-loss" if their disks are lost`;
  return {
    code: 'UNAVAILABLE',
    reason: lostRace ? 'a concurrent membership change was committed first' : `too few nodes have answered${hint}`,
  };
}
