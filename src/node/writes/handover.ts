/**
 * Holds back a busy key's writes just after its coordinator has changed (docs/protocol.md rule 32e). The writes that
 * were in flight at the previous coordinator arrive again from many clients, and would be refused as too old if newer
 * ones filled the key's deduplication window first.
 */
import { hasPlaceholderId } from '../../core/register/assigned-id.js';
import * as refusals from '../../core/requests/refusals.js';
import type { MutateRequest } from '../../core/requests/request.js';
import type { PendingRequest } from '../requests/pending-request.js';
import type { WriteContext } from './context.js';

type PendingWrite = PendingRequest<MutateRequest>;

export class Handover {
  /** The keys that have been written since the change, and their later writes. */
  readonly #held = new Map<string, PendingWrite[]>();

  constructor(
    private readonly context: Pick<WriteContext, 'links' | 'clock' | 'ring'>,
    private readonly start: (pending: PendingWrite) => void,
  ) {}

  /** Returns false if the write may start now. The first write of each key may, so that other keys are not delayed. */
  holds(pending: PendingWrite): boolean {
    const { links, clock } = this.context;
    if (pending.source.origin === 'self' || pending.request.operation.form === 'lww') return false;
    const held = this.#held.size === 0 ? undefined : this.#held.get(pending.key);
    if (held !== undefined) return held.push(pending) > 0;
    const leftMs = links.ranking.handoverLeftMs(pending.replicas);
    if (leftMs <= 0) return false;
    if (this.#held.size === 0) clock.setTimer(leftMs, () => this.#release());
    this.#held.set(pending.key, []);
    return false;
  }

  #release(): void {
    const writes = [...this.#held.values()].flat().sort((a, b) => timeOf(a) - timeOf(b));
    this.#held.clear();
    for (const pending of writes) {
      if (this.context.ring.isAt(pending.key, pending.replicas)) this.start(pending);
      else pending.answer(refusals.notReplica());
    }
  }
}

/** A placeholder is replaced with the newest time. */
function timeOf({ request: { operation } }: PendingWrite): number {
  return hasPlaceholderId(operation) ? Number.MAX_SAFE_INTEGER : operation.id.time;
}
