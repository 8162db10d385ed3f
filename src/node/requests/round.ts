/**
 * What one turn of the event loop brings of one kind: one frame to each of the others, with the keys that it keeps, and one
 * vote for all of it. A row that some replica does not go along with goes on by itself, unless its kind knows better.
 */
import { FRAME_BYTES_MAX, FRAME_OPERATIONS_MAX, LARGE_VALUE_BYTES } from '../../core/defaults.js';
import { countBits } from '../../core/level.js';
import { ACCEPTED } from '../../core/register/peer-message.js';
import type { ReceiptShape } from '../../core/receipt.js';
import { sizeOf, type GetRequest, type MutateRequest, type Reply } from '../../core/request.js';
import type { FrameSink } from '../peers/awaited-answers.js';
import type { AskedFrame } from '../peers/peer-links.js';
import type { Pending } from './pending.js';
import type { SampledWrite } from './sampled-write.js';
import type { Ticking, Tools } from './tools.js';

/** One request. Its key's home replicas are bits in ring order. */
export interface Row<R extends GetRequest | MutateRequest = GetRequest | MutateRequest> {
  readonly pending: Pending<R>;
  /** Replicas that must go along with it. */
  readonly required: number;
  /** What its receipt depends on, beside who holds it and what was asked. */
  readonly weak: boolean;
  readonly decided: boolean;
  /** Replicas that go along with it. */
  holding: number;
  /** Those that do not, or will not answer, or are not asked. */
  lost: number;
  isAnswered: boolean;
}

/** Three nodes stand in six orders. */
const RECEIPTS_KEPT = 8;

export abstract class Round<R extends Row> implements FrameSink, Ticking {
  /** False: it has been sent. */
  isOpen = true;
  protected readonly rows: R[] = [];
  /** The write whose acknowledgements are timed: one of a round at the most. */
  protected timed: SampledWrite | undefined;
  /** What each of the others was asked for, as it stands in its frame. */
  readonly #asked = new Map<string, readonly R[]>();
  #bytes = 0;
  #unanswered = 0;
  readonly #ringVersion: number;
  #endsMs = Infinity;
  /** Those that were made for this answer of a replica, each with the row that it was made for. */
  #receipts: { readonly row: R; readonly receipt: ReceiptShape }[] = [];

  /** `bulk`: for large values, which travel on a stream of their own. */
  constructor(
    protected readonly tools: Tools,
    readonly bulk: boolean,
  ) {
    this.#ringVersion = tools.ring.version;
    tools.clock.defer(() => this.close());
  }

  /** False: it has to go by itself. Nothing was done. */
  abstract take(pending: R['pending']): boolean;

  /** Asks the others. */
  protected abstract send(): void;

  /** The answer to a row that as many replicas hold as it needs. */
  protected abstract reply(row: R): Reply;

  protected abstract receiptOf(row: R): ReceiptShape;

  protected abstract startAlone(row: R): void;

  onAgreed(from: string, exceptions: readonly number[]): void {
    const rows = this.askedOf(from);
    const excepted = exceptions.length === 0 ? undefined : new Set(exceptions);
    for (let index = 0; index < rows.length; index += 1) {
      if (excepted?.has(index) === true) this.except(rows[index]!, from, index);
      else rows[index]!.holding |= bitOf(rows[index]!, from);
    }
    this.#timed(from);
    this.decide();
  }

  onSilence(from: string): void {
    this.#lose(from, this.askedOf(from));
    this.decide();
  }

  tick(nowMs: number): void {
    for (const row of this.rows) {
      if (row.isAnswered) continue;
      if (nowMs >= row.pending.deadlineMs) this.late(row);
      else if (nowMs >= this.#endsMs) this.slow(row);
    }
    this.#endIfDone();
  }

  protected add(row: R): void {
    this.rows.push(row);
    this.#bytes += sizeOf(row.pending.request);
    if (this.rows.length >= FRAME_OPERATIONS_MAX || this.#bytes >= FRAME_BYTES_MAX) this.close();
  }

  /** Sends it. */
  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    if (this.rows.length === 0) return;
    this.#unanswered = this.rows.length;
    this.#endsMs = this.tools.clock.monotonicMs() + this.patienceMs;
    this.tools.calls.begins(this);
    this.send();
  }

  protected get patienceMs(): number {
    return this.tools.patienceMs();
  }

  /** What this replica was asked for, in the order of its frame. */
  protected askedOf(peer: string): readonly R[] {
    return this.#asked.get(peer) ?? [];
  }

  /**
   * Asks others for some of the rows each; who cannot be asked is lost, and so are all if keys have moved since the round
   * was begun. Those that are asked for all of them get one and the same frame.
   */
  protected ask(asked: ReadonlyMap<string, readonly R[]>, frameOf: (rows: readonly R[]) => AskedFrame): void {
    const { links, ring } = this.tools;
    const isCurrent = this.#ringVersion === ring.version;
    const forAll: string[] = [];
    for (const [peer, rows] of asked) {
      this.#asked.set(peer, rows);
      if (!isCurrent || !links.canSend(peer)) this.#lose(peer, rows);
      else if (rows.length === this.rows.length) forAll.push(peer);
      else links.ask([peer], frameOf(rows), this);
    }
    if (forAll.length > 0) links.ask(forAll, frameOf(this.rows), this);
    this.decide();
  }

  /** Asks all others for a write, which this replica holds once its log does. */
  protected askAll(frameOf: (rows: readonly R[]) => AskedFrame): void {
    const { replica, self } = this.tools;
    const asked = new Map<string, R[]>();
    for (const row of this.rows)
      for (const home of row.pending.homes) {
        if (home === self.node) continue;
        const rows = asked.get(home);
        if (rows === undefined) asked.set(home, [row]);
        else rows.push(row);
      }
    this.ask(asked, frameOf);
    replica.whenWritten(() => {
      for (const row of this.rows) row.holding |= bitOf(row, self.node);
      this.#timed(self.node);
      this.decide();
    });
  }

  /** Answers what can be answered by now, and lets go on alone what cannot be any more. */
  protected decide(): void {
    if (this.#unanswered === 0) return;
    this.#receipts = [];
    for (const row of this.rows) if (!row.isAnswered) this.decideOn(row);
    this.#endIfDone();
  }

  protected decideOn(row: R): void {
    if (countBits(row.holding) >= row.required) this.answer(row, this.reply(row));
    else if (row.pending.homes.length - countBits(row.lost) < row.required) this.goOnAlone(row);
  }

  /** This replica does not go along with a row, which stands at this place in its frame. */
  protected except(row: R, from: string, _index: number): void {
    row.lost |= bitOf(row, from);
  }

  /** Those that were asked have had their time. */
  protected slow(row: R): void {
    this.goOnAlone(row);
  }

  protected late(row: R): void {
    this.goOnAlone(row);
  }

  protected answer(row: R, reply: Reply): void {
    this.leave(row);
    row.pending.answer(reply);
  }

  protected goOnAlone(row: R): void {
    this.leave(row);
    this.startAlone(row);
  }

  protected leave(row: R): void {
    row.isAnswered = true;
    this.#unanswered -= 1;
  }

  /** Mostly that of a row before it. */
  protected receipt(row: R): ReceiptShape {
    for (const made of this.#receipts) if (isAlike(made.row, row)) return made.receipt;
    const receipt = this.receiptOf(row);
    if (this.#receipts.length < RECEIPTS_KEPT) this.#receipts.push({ row, receipt });
    return receipt;
  }

  #lose(peer: string, rows: readonly R[]): void {
    for (const row of rows) row.lost |= bitOf(row, peer);
  }

  #timed(who: string): void {
    if (this.timed?.write.homes.includes(who) === true) this.timed.onReply(0, who, ACCEPTED);
  }

  #endIfDone(): void {
    if (this.#unanswered === 0) this.tools.calls.ends(this);
  }
}

/** The replica among the home replicas of a row; nothing, where it is none of them. */
export function bitOf({ pending: { homes } }: Row, replica: string): number {
  const place = homes.indexOf(replica);
  return place < 0 ? 0 : 1 << place;
}

/** Whether their receipts can only be the same. */
function isAlike(a: Row, b: Row): boolean {
  return (
    a.holding === b.holding &&
    a.pending.homes === b.pending.homes &&
    a.pending.level === b.pending.level &&
    a.pending.unreachable === b.pending.unreachable &&
    a.pending.operation === b.pending.operation &&
    a.weak === b.weak &&
    a.decided === b.decided
  );
}

/**
 * The round of one kind that is being filled: keys that have as many home replicas go together, large values by themselves.
 * One at a time, so that frames reach the log in the order in which their rows were applied.
 */
export class OpenRounds<R extends Row> {
  #round: Round<R> | undefined;
  #replicas = 0;

  constructor(private readonly begin: (replicas: number, bulk: boolean) => Round<R>) {}

  /** False: it has to go by itself. Nothing was done. */
  take(pending: R['pending']): boolean {
    const bulk = sizeOf(pending.request) > LARGE_VALUE_BYTES;
    const replicas = pending.homes.length;
    // A loop, since what goes on alone when a round is sent may begin the next one.
    while (this.#round?.isOpen === true) {
      if (this.#round.bulk === bulk && this.#replicas === replicas) return this.#round.take(pending);
      this.#round.close();
    }
    this.#round = this.begin(replicas, bulk);
    this.#replicas = replicas;
    return this.#round.take(pending);
  }
}
