/** Wires up the membership and rebalance components, and routes background requests from peers to them. */
import type { Kv } from '../ports/kv.js';
import { MembershipHandler } from './members/membership-handler.js';
import { MemberChanges } from './members/member-changes.js';
import { MemberLifecycle, type MemberLifecycleDeps } from './members/member-lifecycle.js';
import { Rebalancer } from './members/rebalancer.js';
import { MembershipRegister } from './members/membership-register.js';
import { DifferingKeys } from './members/sync/differing-keys.js';
import { Learner } from './members/sync/learner.js';
import { RangeHandoff } from './members/sync/range-handoff.js';
import { RecordImporter } from './members/sync/record-importer.js';
import type { NodeOptions } from './node-options.js';
import type { PeerService } from './peers/peer-service.js';
import type { BackgroundTasks } from './background-tasks.js';
import { TransactionGate } from './members/transaction-gate.js';

interface MembershipWiringDeps extends Omit<
  MemberLifecycleDeps,
  'learner' | 'register' | 'onMembershipChange' | 'onLayout'
> {
  readonly background: BackgroundTasks;
  /** The cluster's initial configuration. */
  readonly cluster: NodeOptions['cluster'];
  /** Executes a read or write that the node itself issues. */
  readonly execute: Kv['execute'];
  /** Called when the membership configuration changes, and when this node becomes a voter. */
  readonly onMembershipChange: () => void;
}

export interface MembershipComponents {
  readonly members: MemberLifecycle;
  readonly register: MembershipRegister;
  readonly rebalancer: Rebalancer;
  readonly changes: MemberChanges;
  readonly gate: TransactionGate;
  /** Handlers for peer requests and link events. */
  readonly service: Pick<PeerService, 'members' | 'background'>;
}

export function wireMembership(deps: MembershipWiringDeps): MembershipComponents {
  const { context, ring, background, execute } = deps;
  const { trees, keyRepair, throttle } = background;
  const epoch = (): number => members.config.epoch;
  const importer = new RecordImporter(context);
  const differing = new DifferingKeys({ context, trees, epoch, concurrency: () => importer.concurrency });
  const learner = new Learner({ context, trees, throttle, importer, differing, epoch });
  const handoff = new RangeHandoff({ context, keyRepair, throttle, differing });
  const register = new MembershipRegister(context, execute, (config) => members.adopt(config), deps.onFatal);
  const members: MemberLifecycle = new MemberLifecycle({
    ...deps,
    learner,
    register,
    onVote: () => {
      answers.onVoting();
      deps.onVote();
    },
    onMembershipChange: () => {
      learner.forgetEarlier();
      rebalancer.poll();
      deps.onMembershipChange();
    },
    onLayout: () => trees.onLayoutChanged(),
  });
  const rebalancer = new Rebalancer({ context, ring, learner, handoff, register, members });
  const answers = new MembershipHandler({
    context,
    ring,
    trees,
    keyRepair,
    members,
    rebalancer,
    throttle,
    epoch,
    others: (request, done) => background.answer(request, done),
  });
  return {
    members,
    register,
    rebalancer,
    changes: new MemberChanges({ ...deps, members, register }),
    gate: new TransactionGate({ context, members, register }),
    service: {
      members,
      background: {
        linkUp: (peer) => background.linkUp(peer),
        contactBegan: (peer) => background.contactBegan(peer),
        otherEpoch: (peer) => {
          background.otherEpoch(peer);
          members.askAgain(peer);
        },
        answer: (...asked) => answers.answer(...asked),
      },
    },
  };
}
