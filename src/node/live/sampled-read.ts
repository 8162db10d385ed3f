/**
 * Checks a read for staleness. It requests every replica's version of the key, as a quorum read does, and the
 * writes of that key which each replica has acknowledged.
 */
import type { AcknowledgedWrite } from '../../core/live/acknowledged-writes.js';
import type { BallotOrderFields, Micros } from '../../core/register/ballot.js';
import { CounterfactualRead, type ActualAnswer } from '../../core/live/counterfactual-read.js';
import type { TimedWrite } from '../../core/live/peer-latency-samples.js';
import { COUNTERFACTUAL_TIMEOUT_MS } from '../../core/defaults.js';
import type { State } from '../../core/register/state.js';
import type { HeldVersion } from '../../core/live/staleness.js';
import { NO_VERSION } from '../../core/register/version.js';
import type { PeerAnswer, ReplySink } from '../peers/pending-replies.js';
import type { LiveStatsContext } from './context.js';

interface ReadToSample {
  readonly key: string;
  readonly replicas: readonly string[];
  /** Writes of the key that this node has acknowledged. */
  readonly acknowledged: readonly AcknowledgedWrite[];
  /** Called when a peer reports the replica latencies of its last sampled write. */
  readonly onTimed: (writer: string, timed: TimedWrite) => void;
}

const VERSION_REQUEST_TOKEN = 1;
const WRITES_REQUEST_TOKEN = 2;

export class SampledRead implements ReplySink {
  readonly read: CounterfactualRead;
  /** The reply to the client. Undefined until it is sent, and if it is an error. */
  actual: ActualAnswer | undefined;
  readonly #context: LiveStatsContext;
  readonly #key: string;
  readonly #otherReplicas: readonly string[];
  readonly #onTimed: ReadToSample['onTimed'];
  readonly #onDone: (done: SampledRead) => void;
  readonly #startedAtMs: number;
  #localVersion: HeldVersion | undefined;
  #outstanding: number;

  constructor(context: LiveStatsContext, sample: ReadToSample, onDone: (done: SampledRead) => void) {
    const { self, clock } = context;
    this.#context = context;
    this.#key = sample.key;
    this.#otherReplicas = sample.replicas.filter((id) => id !== self.node);
    this.#onTimed = sample.onTimed;
    this.#onDone = onDone;
    this.#startedAtMs = clock.monotonicMs();
    // Wait for the local record, the reply to the client, and each other replica's version and acknowledged writes.
    this.#outstanding = 2 + this.#otherReplicas.length * 2;
    this.read = new CounterfactualRead({
      self: self.node,
      replicas: sample.replicas,
      begunAt: clock.physicalMicros(),
    });
    this.read.onAcknowledged(self.node, sample.acknowledged);
  }

  start(): void {
    const { replica, links, self } = this.#context;
    const key = this.#key;
    replica.durable(key, ({ accepted, state }) => {
      this.#localVersion = this.#toHeldVersion(accepted, state);
      this.#context.clock.refresh?.();
      this.read.onHeld(self.node, this.#localVersion, this.#elapsedMs());
      const asked = this.#otherReplicas.filter((id) => links.canSend(id));
      links.request(asked, { kind: 'read', key, known: accepted }, this, VERSION_REQUEST_TOKEN);
      for (const id of asked) links.repair(id, { kind: 'acknowledged', key }, this, WRITES_REQUEST_TOKEN);
      this.#countReplies(1 + this.#otherReplicas.length * 2 - asked.length * 2);
    });
  }

  onClientReply(actual: ActualAnswer | undefined): void {
    this.actual = actual;
    this.#countReplies(1);
  }

  get isLate(): boolean {
    return this.#elapsedMs() >= COUNTERFACTUAL_TIMEOUT_MS;
  }

  onReply(token: number, from: string, reply: PeerAnswer): void {
    if (this.isLate) return;
    if (token === WRITES_REQUEST_TOKEN) this.#onAcknowledged(from, reply);
    else if (reply.kind === 'same') this.read.onHeld(from, this.#localVersion!, this.#elapsedMs());
    else if (reply.kind === 'found')
      this.read.onHeld(from, this.#toHeldVersion(reply.accepted, reply.state), this.#elapsedMs());
    else this.read.onSilence(from);
    this.#countReplies(1);
  }

  #onAcknowledged(from: string, reply: PeerAnswer): void {
    if (reply.kind !== 'repaired' || reply.reply.kind !== 'acknowledged') return;
    if (reply.reply.timed !== null) this.#onTimed(from, reply.reply.timed);
    const offset: Micros = this.#context.links.clocks.offsetMs(from) * 1_000;
    this.read.onAcknowledged(
      from,
      reply.reply.writes.map(({ version, at }) => ({ version, at: at - offset })),
    );
  }

  #toHeldVersion(accepted: BallotOrderFields, state: State | null): HeldVersion {
    const isAbsent = state === null || !state.hasValue || state.isExpired(this.#context.clock.physicalMicros());
    return {
      accepted,
      version: state?.version ?? NO_VERSION,
      writtenAt: state?.opTimeMax,
      lww: state?.lww === true,
      isAbsent,
    };
  }

  #elapsedMs(): number {
    return this.#context.clock.monotonicMs() - this.#startedAtMs;
  }

  #countReplies(answers: number): void {
    this.#outstanding -= answers;
    if (this.#outstanding === 0) this.#onDone(this);
  }
}
