/** An admin client that is connected to three fake nodes. */
import { Admin } from '../../src/client/admin/admin.js';
import { FulcrumError } from '../../src/core/errors.js';
import type { ScrubStep } from '../../src/core/live/damage-stats.js';
import type { UserChange } from '../../src/ports/access.js';
import type { AdminCalls, ConflictPage, NodeReport, PolicyStep, ReportedConflict } from '../../src/ports/admin.js';
import { FakeClock } from './fake-clock.js';

export const NODES = ['n1', 'n2', 'n3'].map((id) => ({ id, address: `${id}:1` }));

export const gone = new FulcrumError({ code: 'UNAVAILABLE', message: 'gone', definite: true, retryable: true });
export const late = new FulcrumError({ code: 'TIMEOUT', message: 'late', definite: true, retryable: true });
export const unsure = new FulcrumError({
  code: 'OUTCOME_UNKNOWN',
  message: 'unsure',
  definite: false,
  retryable: true,
});

export const FEWER = { kind: 'replicas', replicas: 2 } as const;

/** A fake Admin service of one node. It returns recorded write conflicts in pages of two. */
class FakeNode implements AdminCalls {
  down = false;
  cluster = 'main';
  /** The delay of a status reply. */
  takesMs = 0;
  timesSeen = 0;
  nodes = NODES;
  ledger: readonly ReportedConflict[] = [];
  steps: readonly Partial<PolicyStep>[] = [];
  scrubSteps: readonly ScrubStep[] = [];
  /** Returns the error for the nth change request (counted from 1), or undefined to apply the change. */
  refuses: (time: number) => FulcrumError | undefined = () => undefined;
  timesAsked = 0;
  isOpen = false;
  /** Whether the node can load the user list from a majority. */
  hasMajority = true;
  confirmedAtMs = 1;
  usersError: FulcrumError | undefined;
  members = { epoch: 1, nodes: NODES.map(({ id }) => id), replicas: 3, addresses: {}, goal: null, next: null };

  constructor(private readonly node: string) {}

  status(timeoutMs: number): Promise<NodeReport> {
    this.timesSeen += 1;
    if (timeoutMs < this.takesMs) return Promise.reject(late);
    const report = { node: this.node, nodes: this.nodes, ready: true, policy: 'PA/EC', members: this.members };
    return this.#unlessDown({
      ...report,
      reachable: [],
      cluster: this.cluster,
      peerReleases: {},
    } as unknown as NodeReport);
  }

  changePolicy(_policy: string, _timeoutMs: number, onStep?: (step: PolicyStep) => void): Promise<PolicyStep> {
    const defaults = {
      phase: 'done',
      policy: 'PA/EC',
      policyEpoch: 1,
      waitingFor: [],
      settledShare: 1,
      keys: 0,
      reason: '',
    };
    const steps = this.steps.map((step) => ({ ...defaults, ...step }) as PolicyStep);
    for (const step of steps) onStep?.(step);
    return this.#unlessDown(steps.at(-1)!);
  }

  conflicts(after: string): Promise<ConflictPage> {
    const from = Number(after);
    const next = from + 2 < this.ledger.length ? String(from + 2) : '';
    return this.#unlessDown({ conflicts: this.ledger.slice(from, from + 2), next });
  }

  scrub(_timeoutMs: number, onStep: (step: ScrubStep) => void): Promise<ScrubStep> {
    this.timesAsked += 1;
    if (!this.down) for (const step of this.scrubSteps) onStep(step);
    return this.#unlessDown(this.scrubSteps.at(-1)!);
  }

  marks(): ReturnType<AdminCalls['marks']> {
    return this.#unlessDown({ isEnabled: false, results: [] });
  }

  ballots(): ReturnType<AdminCalls['ballots']> {
    return this.#unlessDown({
      keys: [],
      ballots: [],
      through: '',
      missing: [],
      deletedKeys: [],
      deletedBallots: [],
      clock: 0,
      listsIdempotencyRecords: false,
    });
  }

  records(): ReturnType<AdminCalls['records']> {
    return this.#unlessDown({ records: [], clock: 0, missing: [] });
  }

  changeMembers(): Promise<void> {
    this.timesAsked += 1;
    const error = this.refuses(this.timesAsked);
    if (error !== undefined) return Promise.reject(error);
    this.members = { ...this.members, epoch: 2, replicas: FEWER.replicas };
    return this.#unlessDown(undefined);
  }

  users(): ReturnType<AdminCalls['users']> {
    if (this.usersError !== undefined) return Promise.reject(this.usersError);
    if (this.hasMajority) this.confirmedAtMs += 1;
    return this.#unlessDown({ users: [], isOpen: this.isOpen, confirmedAtMs: this.confirmedAtMs });
  }

  changeUser({ action }: UserChange): Promise<string> {
    this.timesAsked += 1;
    const error = this.refuses(this.timesAsked);
    return error === undefined
      ? this.#unlessDown(action === 'remove' ? '' : `token of ${this.node}`)
      : Promise.reject(error);
  }

  checkLink(): Promise<void> {
    return this.#unlessDown(undefined);
  }

  close(): void {
    this.down = true;
  }

  #unlessDown<T>(answer: T): Promise<T> {
    return this.down ? Promise.reject(gone) : Promise.resolve(answer);
  }
}

export function cluster(given = NODES.map(({ address }) => address)) {
  const nodes = new Map(NODES.map(({ id, address }) => [address, new FakeNode(id)]));
  const clock = new FakeClock();
  const admin = new Admin(
    given.map((address) => ({ address })),
    (address) => nodes.get(address)!,
    clock,
  );
  return { admin, clock, of: (id: string) => nodes.get(`${id}:1`)! };
}
