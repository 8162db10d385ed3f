/** Reads one key range from several replicas in parallel, and collects their listings (docs/protocol.md rule 22). */
import { READ_FAN_OUT_AFTER_MS } from '../../core/defaults.js';
import type { DeletedSpan } from '../../core/scan/deleted-spans.js';
import { compareInScanOrder, type KeyRange } from '../../core/scan/key-range.js';
import { digestOf, sameDigest } from '../../core/scan/range-digest.js';
import type { RangeMessage, RangeReply, RangeRow } from '../../core/scan/range-rows.js';
import type { PeerAnswer, ReplySink } from '../peers/pending-replies.js';
import type { TickListener } from '../requests/calls-in-progress.js';
import { readLocalRange, type LocalRangeDeps } from './local-range.js';
import type { ReplicaChoice } from './replica-choice.js';

export interface RoundPlan {
  readonly choice: ReplicaChoice;
  readonly range: KeyRange;
  /** The maximum number of records that each replica examines. */
  readonly limit: number;
  readonly withValues: boolean;
  /** The span that precedes `range`, which the replicas must confirm. */
  readonly skipped: DeletedSpan | undefined;
  /** How long to wait for the remaining nodes once enough have replied. */
  readonly graceMs: number;
  readonly deadlineMs: number;
}

export interface RoundResult {
  /** The replies by node, each with its rows. */
  readonly replies: ReadonlyMap<string, RangeReply>;
  /** The peers that were still expected to reply. */
  readonly late: readonly string[];
  /** True if a peer declined to read, which it does while the policy or membership is changing. */
  readonly wasDeclined: boolean;
}

export class RangeRound implements ReplySink, TickListener {
  readonly #replies = new Map<string, RangeReply>();
  /** Digests that arrived before the local rows. */
  readonly #earlyDigests = new Map<string, RangeReply>();
  readonly #waitingFor = new Set<string>();
  #localDigest: Uint32Array | undefined;
  #wasDeclined = false;
  #askSparesAtMs: number;
  #giveUpAtMs: number;
  #isOver = false;

  constructor(
    private readonly deps: LocalRangeDeps,
    private readonly plan: RoundPlan,
    private readonly done: (result: RoundResult | Error) => void,
  ) {
    this.#askSparesAtMs = deps.context.clock.monotonicMs() + READ_FAN_OUT_AFTER_MS;
    this.#giveUpAtMs = plan.deadlineMs;
  }

  start(): void {
    const { calls, clock } = this.deps.context;
    const { asked, isMirrored } = this.plan.choice;
    calls.begins(this);
    for (const peer of asked.slice(1)) this.#ask(peer, isMirrored);
    // HTTP/2 sends the requests one iteration after their flush. Reading sooner would keep the peers idle meanwhile.
    if (asked.length > 1) clock.defer(() => this.#readLocally());
    else this.#readLocally();
  }

  #readLocally(): void {
    const { self } = this.deps.context;
    const { asked, isMirrored } = this.plan.choice;
    readLocalRange(this.deps, this.#message(self.node, false), (reply) => {
      if (reply instanceof Error) return this.#end(reply);
      this.#replies.set(self.node, reply);
      // Hash the rows while the peers' digests are still in transit.
      if (isMirrored && asked.length > 1) this.#localDigest = digestOf(reply.rows);
      for (const [peer, early] of this.#earlyDigests) this.#recordReply(peer, early);
      this.#endIfEnoughReplies();
    });
  }

  onReply(_token: number, from: string, answer: PeerAnswer): void {
    const reply = answer.kind === 'repaired' ? answer.reply : undefined;
    if (reply?.kind === 'rows') this.#recordReply(from, reply);
    else {
      this.#wasDeclined ||= reply?.kind === 'declined';
      this.#waitingFor.delete(from);
      this.#askSpareNodes();
    }
    this.#endIfEnoughReplies();
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#giveUpAtMs) this.#end();
    else if (nowMs >= this.#askSparesAtMs && this.#waitingFor.size > 0) this.#askSpareNodes();
  }

  #message(node: string, digestOnly: boolean): RangeMessage {
    const { range, limit, withValues, choice, skipped } = this.plan;
    const since = skipped?.marks.get(node);
    const check = since === undefined ? null : { from: skipped!.from, to: skipped!.to, since };
    const valuesFrom = withValues ? [...choice.asked, ...choice.spares] : [];
    return { kind: 'range', range, limit, valuesFrom, digestOnly, check };
  }

  #ask(peer: string, digestOnly: boolean): void {
    if (this.#isOver) return;
    this.#waitingFor.add(peer);
    this.deps.context.links.repair(peer, this.#message(peer, digestOnly), this);
  }

  /** Asks the spare nodes too, at most once. */
  #askSpareNodes(): void {
    if (this.#askSparesAtMs === Infinity) return;
    this.#askSparesAtMs = Infinity;
    for (const peer of this.plan.choice.spares) this.#ask(peer, false);
  }

  /** Records a peer's rows. A digest stands for the local rows if it matches them; otherwise the rows are requested. */
  #recordReply(peer: string, reply: RangeReply): void {
    let { rows } = reply;
    if (reply.digest !== null) {
      const local = this.#replies.get(this.deps.context.self.node);
      if (local === undefined) return void this.#earlyDigests.set(peer, reply);
      rows = rowsThrough(local.rows, reply.through, this.plan.range);
      const digest = rows === local.rows ? (this.#localDigest ??= digestOf(rows)) : digestOf(rows);
      if (!sameDigest(reply.digest, digest)) return this.#ask(peer, false);
    }
    this.#waitingFor.delete(peer);
    this.#replies.set(peer, { ...reply, rows });
  }

  #endIfEnoughReplies(): void {
    const { self, clock } = this.deps.context;
    if (!this.#replies.has(self.node)) return;
    if (this.#waitingFor.size === 0) return this.#end();
    if (this.plan.choice.findUncovered([...this.#replies.keys()]) !== undefined) return;
    if (this.plan.graceMs === 0) this.#end();
    else this.#giveUpAtMs = Math.min(this.#giveUpAtMs, clock.monotonicMs() + this.plan.graceMs);
  }

  #end(error?: Error): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.deps.context.calls.ends(this);
    this.done(
      error ?? { replies: new Map(this.#replies), late: [...this.#waitingFor], wasDeclined: this.#wasDeclined },
    );
  }
}

/**
 * Returns the rows that a peer's page covers. A peer that only estimates the size of values may end its page earlier.
 */
function rowsThrough(rows: readonly RangeRow[], through: string | null, range: KeyRange): readonly RangeRow[] {
  if (through === null) return rows;
  const count = rows.findLastIndex(({ key }) => compareInScanOrder(range, key, through) <= 0) + 1;
  return count === rows.length ? rows : rows.slice(0, count);
}
