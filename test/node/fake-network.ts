import type { ProcessId } from '../../src/core/register/ballot.js';
import type {
  Heartbeat,
  LinkEnd,
  LinkReceiver,
  PeerTransport,
  ReplyFrame,
  RequestFrame,
} from '../../src/ports/peers.js';
import type { Timeline } from './timeline.js';

export type AnyFrame = RequestFrame | ReplyFrame | Heartbeat;

/** Whether the frame replicates a write, either as a full state or as an operation. */
export function isAccept(
  frame: AnyFrame,
): frame is Extract<RequestFrame, { kind: 'accept' | 'claim' | 'ownerWrite' | 'write' }> {
  return frame.kind === 'accept' || frame.kind === 'claim' || frame.kind === 'ownerWrite' || frame.kind === 'write';
}

export interface Sent {
  readonly from: string;
  readonly to: string;
  readonly frame: AnyFrame;
}

/** Delivers frames in the next event loop iteration. Tests can cut links, drop frames and inspect the traffic. */
export class FakeNetwork {
  readonly log: Sent[] = [];
  /** Return false to drop the frame silently. */
  passes: (sent: Sent) => boolean = () => true;
  /** Returns the one-way delay of a frame. */
  delayMs: (sent: Sent) => number = () => 0;
  readonly #members = new Map<string, { readonly process: ProcessId; receiver: LinkReceiver | undefined }>();
  /** Open links, keyed by `from to`, with a sequence number that identifies each connection. */
  readonly #links = new Map<string, number>();
  #openings = 0;

  constructor(private readonly timeline: Timeline) {}

  transport(process: ProcessId): FakeTransport {
    this.#members.set(process.node, { process, receiver: undefined });
    return new FakeTransport(this, process.node);
  }

  start(node: string, receiver: LinkReceiver): void {
    this.#members.get(node)!.receiver = receiver;
    for (const [other, { receiver: started }] of this.#members)
      if (other !== node && started !== undefined) this.connect(node, other);
  }

  /** Connects two nodes in both directions. */
  connect(a: string, b: string): void {
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      this.#openings += 1;
      this.#links.set(`${from} ${to}`, this.#openings);
      this.#members.get(to)!.receiver!.met(this.#end(from));
      this.#members.get(from)!.receiver!.up(this.#end(to));
    }
  }

  #end(node: string): LinkEnd {
    const { process, receiver } = this.#members.get(node)!;
    return { process, log: receiver!.log };
  }

  /** Disconnects two nodes and notifies both. */
  disconnect(a: string, b: string): void {
    this.close(a, b);
    this.close(b, a);
  }

  /** Closes the link on which `from` sends requests to `to`. */
  close(from: string, to: string): void {
    if (this.#links.delete(`${from} ${to}`))
      this.#members.get(from)!.receiver!.down(to, 'the test disconnected this link');
  }

  /** Disconnects a node from all others. */
  isolate(node: string): void {
    for (const other of this.#members.keys()) if (other !== node) this.disconnect(node, other);
  }

  reconnect(node: string): void {
    for (const other of this.#members.keys()) if (other !== node) this.connect(node, other);
  }

  /** The request and reply frames sent so far, excluding heartbeats. */
  get traffic(): Sent[] {
    return this.log.filter(({ frame }) => frame.kind !== 'heartbeat');
  }

  send(from: string, to: string, frame: RequestFrame | Heartbeat): void {
    const opening = this.#links.get(`${from} ${to}`);
    if (opening === undefined) return;
    const [requester, asked] = [this.#members.get(from)!, this.#members.get(to)!];
    const position = requester.receiver!.position();
    this.#deliver({ from, to, frame }, opening, `${from} ${to}`, () => {
      asked.receiver!.asked(requester.process, position, frame, (reply) => {
        const answered = asked.receiver!.position();
        this.#deliver({ from: to, to: from, frame: reply }, opening, `${from} ${to}`, () => {
          requester.receiver!.answered(asked.process, answered, reply);
        });
      });
    });
  }

  #deliver(sent: Sent, opening: number, link: string, arrive: () => void): void {
    if (this.#links.get(link) !== opening) return;
    this.log.push(sent);
    if (!this.passes(sent)) return;
    const deliver = (): void => {
      if (this.#links.get(link) === opening) arrive();
    };
    const delayMs = this.delayMs(sent);
    if (delayMs === 0) this.timeline.defer(deliver);
    else this.timeline.setTimer(delayMs, deliver);
  }
}

export class FakeTransport implements PeerTransport {
  readonly resets: string[] = [];
  queued = 0;
  stopped = false;

  constructor(
    private readonly network: FakeNetwork,
    private readonly node: string,
  ) {}

  start(receiver: LinkReceiver): void {
    this.network.start(this.node, receiver);
  }

  send(to: readonly string[], frame: RequestFrame | Heartbeat): void {
    for (const peer of to) this.network.send(this.node, peer, frame);
  }

  setPeers(): void {
    // The fake network routes by node ID and needs no addresses.
  }

  queuedBytes(): number {
    return this.queued;
  }

  reset(peer: string): void {
    this.resets.push(peer);
  }

  stop(): Promise<void> {
    this.stopped = true;
    return Promise.resolve();
  }
}

/** Ends each range stream without a record, so that the learner copies every key by itself. Passes the frame. */
export function emptyStreams(frame: Sent['frame']): true {
  for (const reply of frame.kind === 'repaired' ? frame.replies : [])
    if (reply.kind === 'records') Object.assign(reply, { records: [], through: null });
  return true;
}
