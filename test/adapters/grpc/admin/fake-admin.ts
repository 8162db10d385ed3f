import type { Conflict } from '../../../../src/core/repair/conflict-ledger.js';
import type { ScrubStep } from '../../../../src/core/live/damage-stats.js';
import type { ConfigChange } from '../../../../src/core/members/rebalance-plan.js';
import { NO_BALLOT } from '../../../../src/core/register/ballot.js';
import { emptyRecord } from '../../../../src/core/register/register.js';
import type { Policy } from '../../../../src/core/policy.js';
import type { NodeState, NodeStats } from '../../../../src/core/live/node-stats.js';
import type {
  AdminService,
  ConflictsCallback,
  PolicyStep,
  RecordsCallback,
  RecordsRequest,
  RefusedChange,
} from '../../../../src/ports/admin.js';

const REFUSED: Partial<Record<string, RefusedChange>> = {
  eve: { code: 'INVALID_ARGUMENT', reason: 'eve may not' },
  early: { code: 'UNAVAILABLE', reason: 'not now' },
  unsure: { code: 'OUTCOME_UNKNOWN', reason: 'no response' },
};

/** An AdminService with scripted responses. */
export class FakeAdmin implements AdminService {
  /** The steps that `changePolicy` reports. */
  policySteps: readonly PolicyStep[] = [];
  ledger: readonly Conflict[] = [];
  /** The callers that wait for the steps of a scrub. */
  readonly scrubReports = new Set<(step: ScrubStep) => void>();
  readonly asked: ConfigChange[] = [];

  stats(): NodeStats {
    return STATE as NodeStats;
  }

  changePolicy(_policy: Policy, report: (step: PolicyStep) => void): void {
    for (const step of this.policySteps) report(step);
  }

  conflicts(after: string, limit: number, done: ConflictsCallback): void {
    const from = after === '' ? 0 : Number(after);
    const next = from + limit < this.ledger.length ? String(from + limit) : undefined;
    done(null, this.ledger.slice(from, from + limit), next);
  }

  /** Accepts every change except for the nodes in REFUSED. */
  changeMembers(change: ConfigChange, done: (refused: RefusedChange | undefined) => void): void {
    this.asked.push(change);
    done('node' in change ? REFUSED[change.node] : undefined);
  }

  scrub(report: (step: ScrubStep) => void): () => void {
    this.scrubReports.add(report);
    return () => void this.scrubReports.delete(report);
  }

  inspect(...[, done]: Parameters<AdminService['inspect']>): void {
    done({ voters: ['n1'], learners: [], addresses: {}, record: emptyRecord(NO_BALLOT) });
  }

  marks(...[, done]: Parameters<AdminService['marks']>): void {
    done({ isEnabled: false, results: [] });
  }

  ballots(...[from, done]: Parameters<AdminService['ballots']>): void {
    done({
      keys: [from],
      ballots: [''],
      through: '',
      missing: [],
      deletedKeys: [],
      deletedBallots: [],
      clock: 0,
      listsIdempotencyRecords: false,
    });
  }

  records({ keys }: RecordsRequest, done: RecordsCallback): void {
    done(
      null,
      keys.map(() => null),
      [],
    );
  }
}

const STATE: NodeState = {
  ready: true,
  memberStatus: { phase: 'voting', reason: '', learnt: 1 },
  members: {
    epoch: 1,
    layout: { nodes: ['n1', 'n2', 'n3'], replicas: 3, addresses: {}, goal: null, move: null },
    lost: [],
    moved: 1,
  },
  inFlightRequests: 0,
  policyState: { policy: 'PC/EC', epoch: 4, settled: false, settlingProgress: 0.25 },
  peers: [
    {
      id: 'n2',
      verdict: 'alive',
      reachable: true,
      roundTripMs: 0.5,
      clockOffsetMs: -1.5,
      queuedBytes: 0,
      hints: 3,
      hintBytes: 300,
      comparedAtMs: 1_700_000_000_000,
    },
    {
      id: 'n3',
      verdict: 'dead',
      reachable: false,
      roundTripMs: undefined,
      clockOffsetMs: undefined,
      queuedBytes: 0,
      hints: 0,
      hintBytes: 0,
      comparedAtMs: 0,
    },
  ],
  repair: {
    treesComplete: true,
    keysScanned: 1,
    comparing: undefined,
    progress: 1,
    comparisons: 2,
    pushed: 3,
    pulled: 4,
    settled: 5,
    mended: 12,
    hintsDelivered: 6,
    hintsExpired: 7,
    conflicts: 8,
    conflictsKept: 9,
    tombstonesCollected: 10,
  },
};
