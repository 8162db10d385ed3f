/** A scripted cluster: tests inspect every request and choose the replies. */
import type { ProcessId } from '../../src/core/register/ballot.js';
import { permanentRefusal, type ErrorDetails } from '../../src/core/errors.js';
import type { Policy } from '../../src/core/policy.js';
import type {
  ErrorReply,
  MutateReply,
  MutateRequest,
  Reply,
  Request,
  ValueReply,
} from '../../src/core/requests/request.js';
import { NO_LOAD, type LoadReport } from '../../src/ports/kv.js';
import type { Hello, Pipe, PipeEvents, PipeRequest, PipeTransport } from '../../src/ports/pipe.js';
import type { ReceiptShape } from '../../src/core/receipt.js';
import { RECEIPT } from '../core/receipts.js';
import type { FakeClock } from './fake-clock.js';

export function valueReply(value: Uint8Array | null, fields: Partial<ValueReply> = {}): ValueReply {
  const version = { time: 1_700_000_000_000_000, incarnation: '00000000000000aa', sub: 0, index: 0 };
  const accepted = { time: version.time, node: 'n1', incarnation: version.incarnation, sub: 0 };
  return { kind: 'value', value, encoding: 'bytes', version, accepted, receipt: RECEIPT, serverMicros: 250, ...fields };
}

export function mutated(request: Request): MutateReply {
  const { id } = (request as MutateRequest).operation;
  const version = { time: id.time, incarnation: id.incarnation, sub: 0, index: 0 };
  const receipt: ReceiptShape = { ...RECEIPT, operation: 'put' };
  return { kind: 'mutated', version, accepted: id, existed: false, receipt, serverMicros: 900 };
}

export function errorReply(code: ErrorDetails['code'], fields: Partial<ErrorDetails> = {}): ErrorReply {
  const message = `refused with ${code}`;
  return { kind: 'error', error: { code, message, definite: true, retryable: true, ...fields } };
}

/** A fake stream to one node. The test supplies the replies. */
export class FakePipe implements Pipe {
  readonly batches: (readonly PipeRequest[])[] = [];
  queuedBytes = 0;
  isClosed = false;
  /** The number of heartbeat pings received. */
  echoes = 0;

  constructor(
    readonly address: string,
    readonly client: ProcessId,
    readonly events: PipeEvents,
    private readonly cluster: FakeCluster,
  ) {}

  get requests(): readonly PipeRequest[] {
    return this.batches.flat();
  }

  send(batch: readonly PipeRequest[]): void {
    const { script } = this.cluster;
    const node = this.cluster.nodeAt(this.address)!;
    this.batches.push(batch);
    for (const sent of batch) this.cluster.received.push({ node, request: sent.request, pipe: this, sent });
    if (script === undefined) return;
    for (const sent of batch) {
      const reply = this.cluster.frozen.has(node) ? undefined : script(node, sent.request);
      if (reply !== undefined) this.answer(sent, reply);
    }
  }

  answer({ id }: PipeRequest, reply: Reply, decodeMs = 0): void {
    if (!this.isClosed) this.events.replied([{ id, reply }], this.cluster.clockOf(this.address), decodeMs);
  }

  report(report: LoadReport, lastReceivedId: number): void {
    if (!this.isClosed) this.events.reported?.(report, lastReceivedId);
  }

  echo(batch: readonly { readonly id: number }[]): void {
    this.echoes += 1;
    if (this.cluster.frozen.has(this.cluster.nodeAt(this.address)!)) return;
    if (this.cluster.onPing === undefined) this.events.echoed(batch.map(({ id }) => id));
    else this.cluster.onPing(this);
  }

  /** Like the real adapter, reports `closed` even if the client closed the stream. */
  close(): void {
    this.lose('closed by the client');
  }

  lose(reason: string | Error): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.events.closed(typeof reason === 'string' ? new Error(reason) : reason);
  }
}

export interface Received {
  readonly node: string;
  readonly request: Request;
  readonly pipe: FakePipe;
  readonly sent: PipeRequest;
}

export interface FakeClusterOptions {
  readonly nodes?: readonly string[];
  readonly policy?: Policy;
  readonly replicas?: number;
}

export class FakeCluster implements PipeTransport {
  readonly pipes: FakePipe[] = [];
  /** The requests that reached nodes, in arrival order. */
  readonly received: Received[] = [];
  readonly nodes: string[];
  name = 'test';
  policy: Policy;
  policyEpoch = 1;
  membersEpoch = 1;
  /** Whether the nodes announce load reports, as current ones do. The test sends all further reports. */
  reportsLoad = false;
  /** Returns a node's immediate reply to a request, or undefined for no reply. */
  script: ((node: string, request: Request) => Reply | undefined) | undefined;
  /** Answers a ping in place of the immediate echo. */
  onPing: ((pipe: FakePipe) => void) | undefined;
  isStopped = (_node: string): boolean => false;
  /** The node that each node reports as set aside. */
  readonly slowNodes = new Map<string, string | undefined>();
  /** A node's clock offset from the fake clock, in microseconds. */
  readonly clockAhead = new Map<string, number>();
  /** The new process ID of each node that has restarted. */
  readonly incarnations = new Map<string, string>();
  /** Whether the nodes present themselves as the Cassandra back end, which coordinates no scans. */
  isExternal = false;
  /** Nodes whose connections are refused. */
  readonly down = new Set<string>();
  /** Nodes that accept a connection but never send a hello message. */
  readonly silent = new Set<string>();
  /** Frozen nodes, which keep and accept connections but never reply. */
  readonly frozen = new Set<string>();
  #rejection: Error | undefined;
  readonly #clock: FakeClock;
  readonly #replicas: number;
  readonly #addresses = new Map<string, string>();

  constructor(clock: FakeClock, options: FakeClusterOptions = {}) {
    this.#clock = clock;
    this.nodes = [...(options.nodes ?? ['n1', 'n2', 'n3'])];
    this.policy = options.policy ?? 'PC/EC';
    this.#replicas = options.replicas ?? 3;
    for (const node of this.nodes) this.#addresses.set(node, `${node}:7401`);
  }

  addressOf(node: string): string {
    return this.#addresses.get(node)!;
  }

  move(node: string, address: string): void {
    this.#addresses.set(node, address);
  }

  /** The address `alias-n2:1` also reaches n2, like a proxy. */
  nodeAt(address: string): string | undefined {
    const direct = this.nodes.find((node) => this.addressOf(node) === address);
    return direct ?? /^alias-(\w+):/.exec(address)?.[1];
  }

  clockOf(address: string): number {
    return this.#clock.physicalMicros() + (this.clockAhead.get(this.nodeAt(address)!) ?? 0);
  }

  open(address: string, client: ProcessId, events: PipeEvents): Pipe {
    const pipe = new FakePipe(address, client, events, this);
    this.pipes.push(pipe);
    this.#clock.defer(() => this.#answerOpening(pipe));
    return pipe;
  }

  /** Returns the newest stream to a node. */
  pipeTo(node: string): FakePipe {
    return this.pipes.filter(({ address }) => this.nodeAt(address) === node).at(-1)!;
  }

  join(node: string): void {
    this.nodes.push(node);
    this.membersEpoch += 1;
    this.move(node, `${node}:7401`);
  }

  /** Makes a node send an updated hello message on its open stream. */
  announce(node: string): void {
    const pipe = this.pipeTo(node);
    pipe.events.changed(this.#hello(node, pipe.address));
  }

  /** Makes the nodes reject the client, as after the first user is added, or its token is rotated or removed. */
  revokeCredentials(): void {
    this.#rejection = permanentRefusal('UNAUTHENTICATED', 'no such user');
    for (const node of this.nodes) this.pipeTo(node).lose(this.#rejection);
  }

  #answerOpening(pipe: FakePipe): void {
    const node = this.nodeAt(pipe.address);
    if (
      pipe.isClosed ||
      (node !== undefined && (this.silent.has(node) || this.frozen.has(node) || this.isStopped(node)))
    )
      return;
    if (node === undefined || this.down.has(node)) return pipe.lose('connection refused');
    if (this.#rejection !== undefined) return pipe.lose(this.#rejection);
    pipe.events.opened(this.#hello(node, pipe.address));
    if (this.reportsLoad) pipe.report(NO_LOAD, 0);
  }

  #hello(node: string, address: string): Hello {
    return {
      cluster: this.name,
      process: { node, incarnation: this.incarnations.get(node) ?? '00000000000000bb' },
      policy: this.policy,
      policyEpoch: this.policyEpoch,
      replicas: this.#replicas,
      nodes: this.nodes.map((id) => ({ id, address: this.addressOf(id) })),
      move: null,
      membersEpoch: this.membersEpoch,
      clock: this.clockOf(address),
      slowNode: this.slowNodes.get(node),
      ...(this.isExternal && { isExternal: true }),
    };
  }
}
