/**
 * Runs one operation as the SDK does: sends hedged requests and retries to several nodes, and combines their replies
 * into one outcome (docs/protocol.md rule 21).
 */
import type { Reply, Request, ValueReply } from '../../../src/core/requests/request.js';
import { formatVersion } from '../../../src/core/register/version.js';
import type { ClusterClock } from '../../../src/client/cluster-clock.js';
import type { Workload } from './plan.js';
import type { Prng } from './prng.js';
import type { Host } from '../cluster/scheduler.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { describeReply } from '../checkers/transcript.js';
import type { SimNode } from '../cluster/sim-node.js';
import { Violation } from '../checkers/violation.js';

export interface AttemptsOptions {
  readonly cluster: SimCluster;
  /** The nodes that the client may contact. */
  readonly nodes: readonly SimNode[];
  readonly random: Prng;
  readonly clock: ClusterClock;
  readonly workload: Workload;
  readonly request: Request;
  /** Whether a read is recent enough for the session. A stale reply counts as a failed attempt. */
  readonly shows: (reply: ValueReply) => boolean;
  /** The operation's label in transcripts and violation messages. */
  readonly name: string;
  readonly trace: (line: string) => void;
  /** Requests that a process has received but not yet answered. */
  readonly unanswered: Map<object, { readonly host: Host | undefined; readonly name: string }>;
  readonly onEnd: (end: End) => void;
}

export type End =
  | { readonly kind: 'ok'; readonly reply: Extract<Reply, { kind: 'value' | 'mutated' }> }
  | { readonly kind: 'fail'; readonly reply: Extract<Reply, { kind: 'error' }> | undefined }
  | { readonly kind: 'unknown'; readonly code: string };

const ATTEMPTS_MAX = 4;

export class Attempts {
  readonly #options: AttemptsOptions;
  #sent = 0;
  #open = 0;
  #ended: End['kind'] | undefined;
  #firstOk: string | undefined;
  #lastError: Extract<Reply, { kind: 'error' }> | undefined;

  constructor(options: AttemptsOptions) {
    this.#options = options;
  }

  start(): void {
    const { cluster, random, workload, request } = this.#options;
    this.#attempt();
    if (random.chance(workload.hedges)) this.#later(random.around(20), () => this.#hedge());
    const deadlineMs = request.timeoutMs + random.pick([10, 300]);
    cluster.scheduler.atTime(deadlineMs, undefined, () => {
      this.#end({ kind: 'unknown', code: 'TIMEOUT' });
    });
    if (random.chance(workload.lateCopies)) this.#later(random.between(20, 350), () => this.#lateCopy());
  }

  #later(delayMs: number, run: () => void): void {
    this.#options.cluster.scheduler.atTime(delayMs, undefined, run);
  }

  #hedge(): void {
    if (this.#ended === undefined) this.#attempt();
  }

  /** Sends a delayed duplicate, which must not apply the operation a second time. */
  #lateCopy(): void {
    if (this.#sent > 0 && this.#ended !== 'fail') this.#attempt();
  }

  #attempt(): void {
    const { cluster, nodes, random, workload } = this.#options;
    const node = random.pick(nodes);
    if (!node.running) {
      this.#failed(undefined);
      return;
    }
    this.#sent += 1;
    this.#open += 1;
    const sentMs = cluster.scheduler.nowMs;
    const lost = random.chance(workload.clientDrop);
    const { host } = node;
    if (lost) return;
    cluster.scheduler.after(random.around(workload.clientDelayMs), host, () => {
      this.#arrive(node, sentMs);
    });
  }

  #arrive(node: SimNode, sentMs: number): void {
    const { cluster, random, workload, request, name, trace, unanswered } = this.#options;
    const { host } = node;
    let answers = 0;
    trace(`${name} arrives at ${node.name}`);
    const arrival = {};
    unanswered.set(arrival, { host, name: `${name} at ${node.name}` });
    node.execute(request, (reply) => {
      answers += 1;
      unanswered.delete(arrival);
      if (answers > 1) throw new Violation('every request is answered once', `${name} at ${node.name}`);
      const clock = node.now();
      trace(`${node.name} answers ${name}: ${describeReply(reply)}`);
      if (random.chance(workload.clientDrop)) return;
      cluster.scheduler.after(random.around(workload.clientDelayMs), undefined, () => {
        this.#options.clock.learn(node.name, { sentMs, receivedMs: cluster.scheduler.nowMs, clock });
        this.#open -= 1;
        this.#onReply(reply);
      });
    });
  }

  #onReply(reply: Reply): void {
    if (reply.kind === 'value' && !this.#options.shows(reply)) this.#failed(undefined);
    else if (reply.kind === 'value' || reply.kind === 'mutated') {
      this.#oneOutcome(reply);
      this.#end({ kind: 'ok', reply });
    } else if (reply.kind === 'error') this.#failed(reply);
  }

  /** Checks that all linearizable acknowledgements of a write report the same version (rule 7b). */
  #oneOutcome(reply: Extract<Reply, { kind: 'value' | 'mutated' }>): void {
    if (reply.kind === 'value' || reply.receipt.guarantee !== 'linearizable') return;
    const version = formatVersion(reply.version);
    this.#firstOk ??= version;
    if (this.#firstOk !== version) {
      throw new Violation(
        'one outcome per operation',
        `${this.#options.name} was acknowledged with two versions: ${this.#firstOk}, then ${version}`,
      );
    }
  }

  #failed(reply: Extract<Reply, { kind: 'error' }> | undefined): void {
    const { random, workload, clock, cluster } = this.#options;
    this.#lastError = reply ?? this.#lastError;
    if (reply?.error.floor !== undefined) clock.advancePast(reply.error.floor, cluster.scheduler.nowMs);
    if (this.#ended !== undefined || this.#open > 0) return;
    const retryable = reply === undefined || reply.error.retryable;
    if (retryable && this.#sent < ATTEMPTS_MAX && random.chance(workload.retries)) {
      this.#later(random.around(30), () => this.#hedge());
      return;
    }
    if (this.#sent === 0) this.#end({ kind: 'fail', reply: undefined });
    else if (this.#sent === 1 && reply?.error.definite === true) this.#end({ kind: 'fail', reply });
    else this.#end({ kind: 'unknown', code: this.#lastError?.error.code ?? 'TIMEOUT' });
  }

  #end(end: End): void {
    if (this.#ended !== undefined) return;
    this.#ended = end.kind;
    this.#options.onEnd(end);
  }
}
