/** A node's entry points for scans: pages that clients request, and range reads that peers request. */
import { defaultLevel } from '../../core/policy.js';
import type { RepairReply } from '../../core/repair/repair-message.js';
import { NO_PAGE, type Reply, type ScanRequest } from '../../core/requests/request.js';
import { DeletedSpans } from '../../core/scan/deleted-spans.js';
import { publicRange } from '../../core/scan/key-range.js';
import type { RangeMessage } from '../../core/scan/range-rows.js';
import type { BallotPage, RecordsRequest } from '../../ports/admin.js';
import type { Epochs } from '../../ports/peers.js';
import { listBallots } from './agreed-ballots.js';
import { BackupRangeRead, type BackupRangeResult, type BackupRangeReadDeps } from './backup-range-read.js';
import { readLocalRange } from './local-range.js';
import { PageCall, type PageCallDeps, type PagePlan } from './page-call.js';
import { ReplicaChooser } from './replica-choice.js';

/**
 * The most scan pages that are read concurrently; further requests are queued. Each running page may hold a few MiB, on
 * this node and on its peers.
 */
const RUNNING_PAGES_MAX = 32;

export class ScanService {
  readonly #deps: PageCallDeps & BackupRangeReadDeps;
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  constructor(deps: Omit<PageCallDeps & BackupRangeReadDeps, 'chooser' | 'spans'>) {
    this.#deps = { ...deps, chooser: new ReplicaChooser(deps.context.ring), spans: new DeletedSpans() };
  }

  /** Coordinates one page of a scan of the whole cluster. */
  page(request: ScanRequest, done: (reply: Reply) => void): void {
    const { context, policy } = this.#deps;
    const range = publicRange(request);
    if (range === undefined) return done(NO_PAGE);
    const level = request.level ?? defaultLevel(policy());
    const plan = { request, range, level, startedMs: context.clock.monotonicMs() };
    this.#runOrQueue((finish) => this.#run(plan, finish), done);
  }

  /** Lists a page of the cluster's keys and their ballots, for a backup. */
  ballots(from: string, done: (page: BallotPage | Error) => void): void {
    this.#runOrQueue((finish) => listBallots(this.#deps, from, finish), done);
  }

  /** Finds the full records of those keys on which the replicas agree, for a backup. */
  agreedRecords(request: RecordsRequest, bytesMax: number, done: (agreed: BackupRangeResult) => void): void {
    new BackupRangeRead(this.#deps, request, bytesMax, done).start();
  }

  #runOrQueue<Page>(run: (finish: (page: Page) => void) => void, done: (page: Page) => void): void {
    const finish = (page: Page): void => {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running -= 1;
      else this.#deps.context.clock.defer(next);
      done(page);
    };
    if (this.#running === RUNNING_PAGES_MAX) return void this.#waiting.push(() => run(finish));
    this.#running += 1;
    run(finish);
  }

  /** Reads the page again if the policy changed meanwhile, because its first receipts are then outdated (rule 19). */
  #run(plan: PagePlan, done: (reply: Reply) => void): void {
    const epoch = this.#deps.epochs()?.policy;
    new PageCall(this.#deps, plan, (reply) => {
      if (reply.kind === 'page' && this.#deps.epochs()?.policy !== epoch) this.#run(plan, done);
      else done(reply);
    }).start();
  }

  /**
   * Reads a range for a peer whose epochs are `theirs`. They are checked again after the read, because this node may
   * have handed keys over and deleted them meanwhile (docs/protocol.md rule 18a).
   */
  answer(message: RangeMessage, theirs: Epochs, done: (reply: RepairReply) => void): void {
    const isCurrent = (): boolean => {
      const own = this.#deps.epochs();
      return own?.policy === theirs.policy && own.config === theirs.config;
    };
    if (!isCurrent()) return done(EPOCH_MISMATCH_REPLY);
    readLocalRange(this.#deps, message, (reply) => {
      if (reply instanceof Error) done({ kind: 'declined', reason: reply.message });
      else done(isCurrent() ? reply : EPOCH_MISMATCH_REPLY);
    });
  }
}

const EPOCH_MISMATCH_REPLY: RepairReply = {
  kind: 'declined',
  reason: 'the node does not vote, or has a different policy or membership epoch',
};
