/**
 * Reads consecutive parts of a key range from enough replicas for the level. It skips remembered spans of deleted keys,
 * and repeats a read during which the policy or membership changed (docs/protocol.md rule 22).
 */
import { requiredReplicas, type Level } from '../../core/level.js';
import * as refusals from '../../core/requests/refusals.js';
import type { ReplicaShortfall } from '../../core/requests/refusals.js';
import type { ErrorReply } from '../../core/requests/request.js';
import { afterSpan, type DeletedSpan, type DeletedSpans } from '../../core/scan/deleted-spans.js';
import { hasOnlyIdempotencyRecords, type KeyRange } from '../../core/scan/key-range.js';
import { mergeListings, type MergedRange } from '../../core/scan/range-merge.js';
import type { Epochs } from '../../ports/peers.js';
import { mayReadLocally } from '../requests/key-replicas.js';
import type { LocalRangeDeps } from './local-range.js';
import { RangeRound, type RoundPlan, type RoundResult } from './parallel-range-read.js';
import type { ReplicaChooser } from './replica-choice.js';

/** How long to wait for a policy or membership change to reach the other nodes before reading again. */
const EPOCH_RETRY_MS = 20;

export interface RangeReaderDeps extends LocalRangeDeps {
  readonly chooser: ReplicaChooser;
  readonly spans: DeletedSpans;
  /** Returns the current epochs, or undefined if this node does not vote. */
  readonly epochs: () => Epochs | undefined;
}

interface RangeReaderOptions extends Pick<RoundPlan, 'withValues' | 'graceMs' | 'deadlineMs'> {
  readonly level: Level;
  /** Ask every reachable node, to find keys that only a minority holds. */
  readonly asksAll: boolean;
  /** False if the caller needs the deleted keys too. */
  readonly skipsDeleted: boolean;
}

export interface RangeRead extends MergedRange {
  /** The members that were unreachable, or that were asked and did not reply. */
  readonly missing: readonly string[];
  /** Whether the range is one of idempotency records, and every replica that replied could list them (rule 22f). */
  readonly listsIdempotencyRecords: boolean;
}

type Done = (read: RangeRead | ErrorReply) => void;

/** One attempt to read a range. */
interface RangeAttempt {
  readonly range: KeyRange;
  readonly keys: number;
  /** The level that decides how many replicas are asked. */
  readonly level: Level;
  readonly epochs: Epochs;
  readonly signature: string;
  readonly plan: RoundPlan;
  readonly done: Done;
}

export class RangeReader {
  #skipsDeletedSpans: boolean;
  /** The span that reached the end of the previous read. */
  #previous: DeletedSpan | undefined;

  constructor(
    private readonly deps: RangeReaderDeps,
    private readonly options: RangeReaderOptions,
  ) {
    this.#skipsDeletedSpans = options.skipsDeleted;
  }

  /** Reads about `keys` keys from the start of the range. Each call must continue where the previous one ended. */
  read(range: KeyRange, keys: number, done: Done): void {
    const { context, chooser, spans } = this.deps;
    const { asksAll, withValues, graceMs, deadlineMs } = this.options;
    const epochs = this.deps.epochs();
    if (epochs === undefined) return done(refusals.starting('the node stopped voting during the scan'));
    if (context.clock.monotonicMs() >= deadlineMs)
      return done(refusals.timeout('the replicas did not return the range'));
    const usable = this.#usableNodes();
    const level = this.#levelToAsk();
    const choice = chooser.choose(usable, level, asksAll);
    if (choice.short !== undefined)
      return done(refusals.scanIncomplete(choice.short, this.#shortfall(choice.short, usable, level)));
    const signature = `${epochs.policy} ${epochs.config} ${level} ${choice.asked.join(' ')}`;
    const skipped = this.#skipsDeletedSpans ? spans.at(range, signature) : undefined;
    const rest = skipped === undefined ? range : afterSpan(range, skipped);
    const plan = { choice, range: rest, limit: this.#limitFor(keys), withValues, skipped, graceMs, deadlineMs };
    const attempt = { range, keys, level, epochs, signature, plan, done };
    new RangeRound(this.deps, plan, (result) => this.#onRoundEnded(attempt, result)).start();
  }

  /**
   * A node knows only of itself whether it has missed writes, so a scan at ONE asks a majority unless the node may read
   * every key locally (rule 9). A listing of candidates is exempt, because its caller reads each key.
   */
  #levelToAsk(): Level {
    const { context } = this.deps;
    const { level, asksAll } = this.options;
    if (level !== 'ONE' || asksAll) return level;
    return context.ring.userReplicaSets.every((replicas) => mayReadLocally(context, replicas)) ? 'ONE' : 'QUORUM';
  }

  /** Returns this node and its usable peers. Among equals, each node prefers its successors to spread the load. */
  #usableNodes(): string[] {
    const { self, ring, links } = this.deps.context;
    const after = ring.nodes.indexOf(self.node) + 1;
    const peers = [...ring.nodes.slice(after), ...ring.nodes.slice(0, after)].filter(
      (node) => node !== self.node && links.reachable(node) && links.canSend(node),
    );
    return [self.node, ...links.ranking.bestFirst(peers)];
  }

  /** Returns how many records each replica must examine to cover `keys` keys, with a margin for uneven placement. */
  #limitFor(keys: number): number {
    const { replicas, nodes } = this.deps.context.ring;
    return Math.min(keys, Math.ceil((1.25 * keys * replicas) / nodes.length) + 4);
  }

  #onRoundEnded(attempt: RangeAttempt, result: RoundResult | Error): void {
    const { range, keys, level, epochs, plan, done } = attempt;
    if (result instanceof Error) return done(refusals.unreadable(result.message));
    const { clock, self, links } = this.deps.context;
    const again = (): void => this.read(range, keys, done);
    const now = this.deps.epochs();
    if (now?.policy !== epochs.policy || now.config !== epochs.config) return again();
    const nodes = [...result.replies.keys()];
    const isComplete = plan.choice.asked.every((node) => result.replies.has(node));
    const short = isComplete ? undefined : plan.choice.findUncovered(nodes);
    if (!nodes.includes(self.node)) return done(refusals.timeout('this node did not read the range from its disk'));
    if (short !== undefined) {
      if (result.wasDeclined && clock.monotonicMs() + EPOCH_RETRY_MS < plan.deadlineMs)
        return void clock.setTimer(EPOCH_RETRY_MS, again);
      const shortfall = this.#shortfall(short, nodes, level);
      const reachable = [...nodes, ...result.late.filter((node) => links.reachable(node))];
      return plan.choice.findUncovered(reachable) === undefined
        ? done(refusals.timeout('the replicas did not return the range', shortfall))
        : done(refusals.scanIncomplete(short, shortfall));
    }
    if (plan.skipped !== undefined && !this.#confirm(plan.skipped, result)) return again();
    done(this.#merge(attempt, result, isComplete));
  }

  /** Whether every replica that listed the span found it unchanged. If not, makes sure that it is not tried again. */
  #confirm(span: DeletedSpan, { replies }: RoundResult): boolean {
    const { spans } = this.deps;
    for (const node of span.marks.keys()) {
      const reply = replies.get(node);
      if (reply === undefined) this.#skipsDeletedSpans = false;
      else if (!reply.isChecked) spans.forget(span);
      else if (reply.created === null) continue;
      else spans.split(span, reply.created);
      return false;
    }
    return true;
  }

  #merge({ signature, plan }: RangeAttempt, { replies }: RoundResult, isComplete: boolean): RangeRead {
    const { ring } = this.deps.context;
    const { choice, range, skipped } = plan;
    const used = isComplete ? choice.asked : [...replies.keys()];
    const listings = used.map((node) => ({ node, rows: replies.get(node)!.rows, through: replies.get(node)!.through }));
    const replicasOf = (key: string): readonly string[] => ring.replicasOf(key);
    const { rows, through } = mergeListings(listings, { range, level: this.options.level, replicasOf });
    const previous = this.#previous;
    this.#previous = undefined;
    if (isComplete && this.#skipsDeletedSpans) {
      const marks = new Map(used.map((node) => [node, replies.get(node)!.mark]));
      this.#previous = this.deps.spans.learn({ signature, marks, range, rows, skipped, previous });
    }
    const silent = choice.asked.filter((node) => !replies.has(node));
    return {
      rows,
      through: through === range.to ? null : through,
      missing: [...choice.missing, ...silent],
      listsIdempotencyRecords: hasOnlyIdempotencyRecords(range) && listings.every((one) => one.through !== null),
    };
  }

  #shortfall(replicas: readonly string[], answered: readonly string[], asked: Level): ReplicaShortfall {
    const missing = replicas.filter((node) => !answered.includes(node));
    const required = requiredReplicas(asked, replicas.length);
    return { level: this.options.level, required, received: replicas.length - missing.length, missing };
  }
}
