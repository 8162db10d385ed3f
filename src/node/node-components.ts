/** Creates the components of a node, connects them, and starts and stops them. */
import type { Micros } from '../core/register/ballot.js';
import { TOMBSTONE_GRACE_MS } from '../core/defaults.js';
import type { NodeState } from '../core/live/node-stats.js';
import { lostNodesIn } from '../core/members/membership-config.js';
import type { PolicyState } from '../core/policy.js';
import { Ring } from '../core/placement/ring.js';
import type { UserListVersion } from '../ports/access.js';
import type { Kv } from '../ports/kv.js';
import type { Epochs } from '../ports/peers.js';
import { Admission } from './admission/load-shedding.js';
import { BackgroundTasks } from './background-tasks.js';
import { Coordinator } from './coordinator.js';
import { LocalReadFastPath } from './reads/local-read-fast-path.js';
import { LiveStatsCollector } from './live/live-stats.js';
import { PeerWalPositions } from './peers/peer-wal-positions.js';
import { wireMembership, type MembershipComponents } from './membership-wiring.js';
import { INTERNAL_SOURCE } from './requests/request-check.js';
import type { CoordinatorContext } from './requests/coordinator-context.js';
import { Readiness } from './readiness.js';
import { Shutdown } from './shutdown.js';
import { RequestRouter } from './request-router.js';
import { ScanService } from './scan/scan-service.js';
import { createNodeContext } from './create-node-context.js';
import type { NodeOptions } from './node-options.js';
import { WriteBacklog } from './writes/write-backlog.js';
import { RequestLifecycle } from './request-lifecycle.js';

const NO_USER_REGISTRY: UserListVersion = { isKnown: true, epoch: 0, heard: () => undefined };

export class NodeComponents {
  readonly id: string;
  readonly live: LiveStatsCollector;
  /** Repair and other background tasks. */
  readonly background: BackgroundTasks;
  readonly options: NodeOptions;
  readonly ring: Ring;
  readonly membership: MembershipComponents;
  readonly router: RequestRouter;
  readonly localReads: LocalReadFastPath;
  readonly scans: ScanService;
  readonly context: CoordinatorContext;
  readonly admission: Admission;
  readonly readiness: Readiness;
  readonly shutdown: Shutdown;
  readonly requests: RequestLifecycle;
  readonly now = (): Micros => this.context.links.now();
  readonly executeInternal: Kv['execute'] = (request, done) => this.requests.execute(request, done, INTERNAL_SOURCE);
  readonly #backlog: WriteBacklog;
  #users = NO_USER_REGISTRY;

  /** Creates the components in dependency order. Later components subscribe to the events of earlier ones. */
  constructor(options: NodeOptions, state: () => NodeState) {
    this.id = options.self.node;
    this.admission = Admission.scaled(options.memoryScale ?? 1);
    this.options = options;
    const { self, cluster, store, memory } = options;
    this.ring = new Ring({
      ...(memory.membershipConfig.layout ?? cluster),
      lost: lostNodesIn(memory.membershipConfig),
    });
    const heard = new PeerWalPositions(self.node, memory.heard, options.onFatal);
    this.#backlog = this.#createBacklog();
    this.context = createNodeContext(options, heard, this.ring, this.admission, {
      execute: this.executeInternal,
      recover: (key, { attempt }, done) => this.router.transactions.releases.recover(attempt, [key], done),
      hintSender: () => this.background,
      backlog: this.#backlog,
      onSlowNode: () => {
        this.router.coordinatorsChanged();
        options.onSlowNode?.();
      },
      calls: () => this.live.calls,
    });
    this.live = new LiveStatsCollector({
      cluster: cluster.name ?? '',
      context: this.context,
      share: options.counterfactualShare ?? 0,
      state,
    });
    this.background = this.#createBackgroundTasks(options);
    this.membership = wireMembership({
      ...options,
      context: this.context,
      ring: this.ring,
      background: this.background,
      heard,
      position: store.position,
      execute: this.executeInternal,
      onVote: () => {
        this.background.start();
        this.readiness.voted();
        options.onVote?.();
      },
      onMembershipChange: () => options.onLayout?.(),
    });
    this.router = this.#createRouter();
    this.localReads = new LocalReadFastPath(this, this.context, this.background.policy, this.admission);
    this.scans = new ScanService({
      store,
      context: this.context,
      epochs: () => (this.membership.members.votes ? this.epochs : undefined),
      policy: () => this.policyState.policy,
      execute: this.executeInternal,
    });
    this.shutdown = new Shutdown(this.context, this.admission, options.store, () => this.#stopBackground());
    this.readiness = new Readiness(this.context, options.store, () => this.acceptsRequests && this.#users.isKnown);
    this.requests = this.#createRequestLifecycle();
    this.context.handover = this.router;
    this.context.sampleWrite = (write) => this.live.sampleWrite(write);
    this.context.replica.watchedBy(this.background);
  }

  #createBacklog(): WriteBacklog {
    return new WriteBacklog({
      context: () => this.context,
      codec: this.options.metadataCodec,
      execute: this.executeInternal,
      onDropped: (key, operation) => this.background.dropped(key, operation),
    });
  }

  #createBackgroundTasks(options: NodeOptions): BackgroundTasks {
    return new BackgroundTasks({
      ...options,
      context: this.context,
      ring: this.ring,
      codec: options.metadataCodec,
      onPolicyState: options.onPolicyState ?? (() => undefined),
      acknowledgedOf: (key) => this.live.acknowledgedOf(key),
      calls: () => this.live.calls + this.context.replica.served,
      graceMs: options.tombstoneGraceMs ?? TOMBSTONE_GRACE_MS,
      execute: this.executeInternal,
    });
  }

  #createRouter(): RequestRouter {
    return new RequestRouter({
      context: this.context,
      coordinator: new Coordinator(this.context, this.background.policy),
      ...this.membership,
      admission: this.admission,
      backlog: this.#backlog,
      execute: this.executeInternal,
      onRead: (pending) => this.live.reading(pending),
      forwardsWrites: this.options.forwardsWrites !== false,
    });
  }

  #createRequestLifecycle(): RequestLifecycle {
    const { context, ring, admission, router, scans, live, shutdown } = this;
    const { self, store, memory } = this.options;
    const { members } = this.membership;
    return new RequestLifecycle({
      node: this,
      self,
      store,
      memory,
      context,
      ring,
      members,
      admission,
      gate: this.membership.gate,
      router,
      scans,
      live,
      shutdown,
    });
  }

  start(users: UserListVersion = NO_USER_REGISTRY): void {
    this.#users = users;
    this.background.trees.start();
    this.membership.members.start(() =>
      this.context.links.start({
        ...this.membership.service,
        users,
        epochs: () => this.epochs,
        position: () => this.options.store.position,
        replica: this.context.replica,
        scans: this.scans,
        execute: (request, done, from) => this.requests.execute(request, done, { origin: 'peer', connection: from }),
      }),
    );
    this.live.start();
  }

  #stopBackground(): void {
    this.membership.members.stop();
    this.membership.rebalancer.stop();
    this.background.stop();
    this.#backlog.stop();
    this.live.stop();
    this.router.stop();
  }

  get acceptsRequests(): boolean {
    return this.membership.members.votes && !this.shutdown.hasBegun;
  }

  get policyState(): PolicyState {
    return this.background.policy.policyState;
  }

  get epochs(): Epochs {
    return { policy: this.policyState.epoch, config: this.membership.members.config.epoch };
  }
}
