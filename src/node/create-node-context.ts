/** Builds the context that all modules of a node share. */
import { ATTEMPT_TIMEOUT_MS, CLOCK_BOUND_MS, OP_WINDOW_SIZE } from '../core/defaults.js';
import { scaledTimeoutMs } from '../core/limits/scaled-timeout.js';
import { ReceiptShapeCache } from '../core/receipt.js';
import type { Micros } from '../core/register/ballot.js';
import { BallotGenerator } from '../core/register/hlc.js';
import type { Ring } from '../core/placement/ring.js';
import { UNLIMITED_SPACE } from '../ports/disk-space.js';
import type { NodeOptions } from './node-options.js';
import type { PeerWalPositions } from './peers/peer-wal-positions.js';
import { PeerLinks } from './peers/peer-links.js';
import { peerPositionsEntry } from './replica/persistent-metadata.js';
import { Replica } from './replica/replica.js';
import type { Admission } from './admission/load-shedding.js';
import { KeyQueue } from './requests/key-queue.js';
import { CallsInProgress } from './requests/calls-in-progress.js';
import type { CoordinatorContext } from './requests/coordinator-context.js';
import { UncommittedWrites } from './requests/uncommitted-writes.js';
import { SpacePolicy } from './replica/space-policy.js';
import { IntentWaits } from './transaction/intent-waits.js';
import type { Kv } from '../ports/kv.js';
import { OutcomeRetention } from './idempotency/outcome-retention.js';
import type { HintSender } from './writes/lww-call.js';
import { WritePaths } from './writes/write-paths.js';

/** Access to the components that are created after the context. */
interface LaterComponents {
  readonly execute: Kv['execute'];
  readonly recover: IntentWaits['recover'];
  readonly hintSender: () => HintSender;
  readonly backlog: CoordinatorContext['backlog'];
  /** Returns the number of client requests answered so far. */
  readonly calls: () => number;
  readonly onSlowNode: () => void;
}

export function createNodeContext(
  options: NodeOptions,
  heard: PeerWalPositions,
  ring: Ring,
  admission: Admission,
  { execute, recover, hintSender, backlog, calls, onSlowNode }: LaterComponents,
): CoordinatorContext {
  const { self, random, memory, makesClaims = true } = options;
  const { policyState, floor, membershipConfig } = memory;
  const { addresses } = membershipConfig.layout ?? options.cluster;
  const links: PeerLinks = new PeerLinks({
    ...options,
    self: self.node,
    heard,
    addresses,
    ring,
    work: () => ({ syncMs: context.replica.syncMs, calls: calls() }),
    isFull: () => space.isFull,
    clockVoters: () => (options.trustsOwnClock === true ? [self.node] : ring.survivingNodes),
    onTimeJump: options.onLayout,
    onSlowNode,
  });
  const clock = links.clocks.corrected;
  // The replica takes ballots up to the latest time that may be correct (docs/protocol.md rule 1).
  const replicaClock = { ...clock, physicalMicros: (): Micros => links.clocks.read().latest ?? links.now() };
  const disk = options.diskSpace ?? UNLIMITED_SPACE;
  const space: SpacePolicy = new SpacePolicy({ self: self.node, disk, ring, clock, links });
  const context: CoordinatorContext = {
    self,
    clock,
    random,
    log: options.log,
    replica: new Replica({ ...options, clock: replicaClock, floor, space, piggyback: () => peerPositionsEntry(heard) }),
    ring,
    links,
    space,
    inFlightBytes: () => admission.bytes,
    queue: new KeyQueue(),
    windowSize: options.windowSize ?? OP_WINDOW_SIZE,
    calls: new CallsInProgress(clock),
    mint: new BallotGenerator(self, CLOCK_BOUND_MS * 1_000, () => random.hex64()),
    shapes: new ReceiptShapeCache(policyState.policy, self.node, policyState.settled),
    attemptTimeoutMs: () => scaledTimeoutMs(ATTEMPT_TIMEOUT_MS, admission.requests, admission.bytes),
    counters: { ownerRounds: 0, slowRounds: 0 },
    uncommitted: new UncommittedWrites(),
    retention: new OutcomeRetention(() => context, execute, self.incarnation),
    intents: new IntentWaits(() => context, recover),
    writePaths: new WritePaths({ context: () => context, hintSender, makesClaims }),
    backlog,
    claims: { peerFloor: 0, pausedUntilMs: -Infinity },
    handover: { hasMoved: () => false, handOver: () => undefined },
    sampleWrite: () => undefined,
  };
  return context;
}
