/**
 * Reads at one level: as many other replicas as it needs are asked whether these are still their accepted ballots
 * (PROTOCOL.md rule 9). Where one of them has another, the read goes on by itself and asks all.
 */
import { LARGE_VALUE_BYTES, READ_SPREAD_AFTER_MS } from '../../core/defaults.js';
import { countBits } from '../../core/level.js';
import type { ReadMessage } from '../../core/register/peer-message.js';
import type { Record } from '../../core/register/register.js';
import type { ReceiptShape } from '../../core/receipt.js';
import type { GetRequest, ValueReply } from '../../core/request.js';
import type { Pending } from './pending.js';
import { ReadCall } from './read-call.js';
import { bitOf, Round, type Row } from './round.js';
import { serverMicros, type Tools } from './tools.js';
import { readReceipt, type ReadPlan } from './read-receipt.js';
import { valueReply } from '../../core/value-reply.js';

interface ReadRow extends Row<GetRequest> {
  /** This node's own, durable. */
  readonly record: Record;
}

export class ReadRound extends Round<ReadRow> {
  constructor(
    tools: Tools,
    private readonly plan: ReadPlan,
  ) {
    super(tools, false);
  }

  /** Takes only a key whose record is at hand as it has to be. */
  take(pending: Pending<GetRequest>): boolean {
    const record = this.tools.replica.atHand(pending.key);
    if (record === undefined) return false;
    const { state } = record;
    if (state !== null && (state.expiresAt > 0 || state.valueLength > LARGE_VALUE_BYTES)) return false;
    const { required } = this.plan;
    const weak = state?.weak === true;
    this.add({ pending, required, record, weak, decided: false, holding: 0, lost: 0, isAnswered: false });
    return true;
  }

  /** Whoever is asked takes long: each read asks for itself, and then the others, too. */
  protected override get patienceMs(): number {
    return READ_SPREAD_AFTER_MS;
  }

  /** Each row is asked of as many replicas as it needs: the first of them in an order that is another one each time. */
  protected send(): void {
    const { links, random, ring, self } = this.tools;
    for (const row of this.rows) {
      row.holding = bitOf(row, self.node);
      row.lost = (1 << row.pending.homes.length) - 1 - row.holding;
    }
    const others = ring.othersThan(self.node).filter((id) => links.reachable(id) && links.canSend(id));
    const first = Math.floor(random.unit() * others.length);
    const asked = new Map<string, ReadRow[]>();
    for (const peer of [...others.slice(first), ...others.slice(0, first)]) {
      const rows = this.rows.filter((row) => this.#mayAsk(row) && bitOf(row, peer) !== 0);
      for (const row of rows) row.lost &= ~bitOf(row, peer);
      if (rows.length > 0) asked.set(peer, rows);
    }
    this.ask(asked, (rows) => {
      const messages = rows.map(({ pending: { key }, record }): ReadMessage => ({
        kind: 'read',
        key,
        known: record.accepted,
      }));
      return (id, epochs) => ({ kind: 'compare', id, bulk: false, epochs, messages });
    });
  }

  #mayAsk({ pending, lost }: ReadRow): boolean {
    return pending.homes.length - countBits(lost) < this.plan.required;
  }

  protected reply(row: ReadRow): ValueReply {
    const { pending, record } = row;
    const { accepted, state } = record;
    const took = serverMicros(this.tools.clock, pending.startedMs);
    return valueReply(pending.request, { accepted, state, expired: false }, this.receipt(row), took);
  }

  protected receiptOf({ pending, record, holding }: ReadRow): ReceiptShape {
    const read = { state: record.state, expired: false, holding, answered: holding, rounds: 1 };
    return readReceipt(this.tools.shapes, pending, this.plan, read);
  }

  /** Asks all others, since those that were asked do not agree or are slow. */
  protected startAlone({ pending }: ReadRow): void {
    new ReadCall(this.tools, pending, this.plan).start(Infinity);
  }
}
