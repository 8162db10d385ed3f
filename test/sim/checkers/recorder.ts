/** Records client requests and replies as a history for the checkers. */
import type { HistoryEvent } from '../../../chaos/history.js';
import type { Reply } from '../../../src/core/requests/request.js';
import { formatVersion, NO_VERSION, type Version } from '../../../src/core/register/version.js';
import type { Scheduler } from '../cluster/scheduler.js';

type Call = Pick<HistoryEvent, 'process' | 'session' | 'key' | 'kind'>;

type Refusal = Extract<Reply, { kind: 'error' }>;

/** A point in the history: its time and the event before it. */
export interface Moment {
  readonly time: number;
  readonly after: HistoryEvent | undefined;
}

export class Recorder {
  readonly events: HistoryEvent[] = [];

  constructor(private readonly scheduler: Scheduler) {}

  /** Maps each value to the operation that wrote it. Values are unique. */
  readonly #writers = new Map<string, string>();

  invoke(call: Call & Pick<HistoryEvent, 'value' | 'expect' | 'op' | 'final' | 'ttlMs'>): void {
    if (call.op !== undefined && typeof call.value === 'string') this.#writers.set(call.value, call.op);
    this.events.push({ type: 'invoke', time: this.scheduler.nowMs, ...call });
  }

  ok({ process, session, key, kind }: Call, reply: Extract<Reply, { kind: 'value' | 'mutated' }>): void {
    this.events.push({
      type: 'ok',
      time: this.scheduler.nowMs,
      process,
      key,
      kind,
      ...(reply.kind === 'value' ? this.#read(reply) : written(reply, session !== undefined)),
      receipt: reply.receipt,
    });
  }

  moment(): Moment {
    return { time: this.scheduler.nowMs, after: this.events.at(-1) };
  }

  /** Records a read that began earlier, when its key was not known yet. An `absent` result is linearizable. */
  read(call: Call, { time, after }: Moment, result: Extract<Reply, { kind: 'value' }> | 'absent'): void {
    let at = after === undefined ? 0 : this.events.lastIndexOf(after) + 1;
    // Other reads may have been inserted at the same place.
    while (at < this.events.length && this.events[at]!.time < time) at += 1;
    this.events.splice(at, 0, { type: 'invoke', time, ...call });
    if (result !== 'absent') return this.ok(call, result);
    const receipt = { guarantee: 'linearizable' } as const;
    this.events.push({ type: 'ok', time: this.scheduler.nowMs, ...call, value: null, receipt });
  }

  #read({ value, version, receipt }: Extract<Reply, { kind: 'value' }>): Partial<HistoryEvent> {
    // Omit the version if a non-linearizable read found no value. The value may have expired only on that node's clock,
    // and the same version would then appear both with and without a value.
    if (value === null) return { value: null, ...(receipt.guarantee === 'linearizable' ? named(version) : {}) };
    const label = text(value);
    const writer = this.#writers.get(label);
    return { value: label, ...named(version), ...(writer === undefined ? {} : { writer }) };
  }

  /** Records an unacknowledged operation. `fail` means that it definitely had no effect. */
  ended(type: 'fail' | 'unknown', { process, key, kind }: Call, code: string, answer?: Refusal): void {
    const looked = type === 'fail' && answer?.receipt !== undefined;
    this.events.push({
      type,
      time: this.scheduler.nowMs,
      process,
      key,
      kind,
      code,
      ...(looked ? { receipt: { guarantee: answer.receipt.guarantee }, ...named(answer.version ?? NO_VERSION) } : {}),
    });
  }
}

/**
 * Returns the fields to record in the history for a write. Under a policy that stays available in a partition (PA), a
 * retried write can get two versions: one without a quorum and one through consensus. The version is therefore recorded
 * only for linearizable writes and for session writes that were not superseded.
 */
function written(
  { existed, version, receipt }: Extract<Reply, { kind: 'mutated' }>,
  inSession: boolean,
): Partial<HistoryEvent> {
  const hasVersion = receipt.guarantee === 'linearizable' || (inSession && !receipt.superseded);
  return { ...(existed === null ? {} : { existed }), ...(hasVersion ? named(version) : {}) };
}

export function text(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('utf8');
}

function named(version: Version): { version?: string } {
  return version.time === 0 ? {} : { version: formatVersion(version) };
}
