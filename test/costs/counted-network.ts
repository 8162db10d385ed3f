/** Links with a fixed delay, which pass every frame through the real codecs and count it. */
import { replyBytes, requestBytes, splitIntoFrameBatches } from '../../src/adapters/wire/frame-splitting.js';
import { encodeRequestFrame } from '../../src/adapters/wire/link-frames.js';
import { encodeReplyFrame } from '../../src/adapters/wire/link-replies.js';
import {
  decodeClientFrame,
  decodeNodeFrame,
  encodeLoadReport,
  encodeReplies,
  encodeRequests,
} from '../../src/adapters/wire/pipe-frames.js';
import type { Node } from '../../src/node/node.js';
import type { Clock } from '../../src/ports/clock.js';
import { NO_LOAD, type Caller } from '../../src/ports/kv.js';
import type { Hello, Pipe, PipeEvents, PipeReply, PipeRequest } from '../../src/ports/pipe.js';
import { NULL_OBSERVER, type Observer } from '../sim/checkers/observer.js';
import type { Scheduler } from '../sim/cluster/scheduler.js';
import { SimNetwork } from '../sim/cluster/sim-network.js';
import { CODECS } from '../sim/cluster/wire.js';
import { Prng } from '../sim/plan/prng.js';
import type { Counts } from './counts.js';

export const ROUND_TRIP_MS = 1;

export function countedPeerNetwork(scheduler: Scheduler, counts: Counts): SimNetwork {
  const count = ({ length }: Uint8Array): void => {
    counts.peerMessages += 1;
    counts.peerBytes += length;
  };
  const observer: Observer = {
    ...NULL_OBSERVER,
    requested: (_from, _to, request) => {
      if (request.kind !== 'heartbeat') count(encodeRequestFrame(request, 0));
    },
    replied: (_from, _to, request, reply) => {
      if (request.kind !== 'heartbeat') count(encodeReplyFrame(reply, 0));
    },
  };
  const reliable = { drop: 0, duplicate: 0, lostWithLink: 0, ordered: true, byKey: false };
  const options = { ...reliable, delayMs: 0, distanceMs: () => ROUND_TRIP_MS / 2 };
  return new SimNetwork(scheduler, new Prng(1, 'network'), options, CODECS, observer);
}

interface PipeDeps {
  readonly node: Node;
  readonly hello: () => Hello;
  readonly events: PipeEvents;
  readonly clock: Clock;
  readonly counts: Counts;
}

/** The SDK's stream to a node. Like the gRPC server, it batches the replies of one event loop iteration. */
export class CountedPipe implements Pipe {
  readonly queuedBytes = 0;
  readonly #replies: PipeReply[] = [];
  #lastReceivedId = 0;
  readonly #caller: Caller = {
    client: 'client',
    connection: 'client',
    onLoad: (report) => this.#sendToClient(encodeLoadReport(report, this.#lastReceivedId)),
  };

  constructor(private readonly deps: PipeDeps) {
    deps.clock.setTimer(ROUND_TRIP_MS, () => {
      deps.events.opened(deps.hello());
      deps.events.reported?.(NO_LOAD, 0);
    });
  }

  send(batch: readonly PipeRequest[]): void {
    for (const part of splitIntoFrameBatches(batch, ({ request }) => requestBytes(request)))
      this.#transmit(encodeRequests(part), (bytes) => {
        const frame = decodeClientFrame(bytes);
        if ('requests' in frame) for (const request of frame.requests) this.#execute(request);
      });
  }

  echo(batch: readonly { readonly id: number }[]): void {
    this.deps.clock.setTimer(ROUND_TRIP_MS, () => this.deps.events.echoed(batch.map(({ id }) => id)));
  }

  close(): void {
    this.deps.events.closed(new Error('closed by the client'));
  }

  #execute({ id, request }: PipeRequest): void {
    const { node, clock } = this.deps;
    this.#lastReceivedId = id;
    const answer = (reply: PipeReply['reply']): void => {
      if (this.#replies.push({ id, reply }) === 1) clock.defer(() => this.#flushReplies());
    };
    const local = request.kind === 'get' ? node.tryLocalRead(request) : undefined;
    if (local === undefined) node.execute(request, answer, this.#caller);
    else answer(local);
  }

  #flushReplies(): void {
    for (const part of splitIntoFrameBatches(this.#replies.splice(0), ({ reply }) => replyBytes(reply)))
      this.#sendToClient(encodeReplies(part, this.deps.node.now()));
  }

  #sendToClient(encoded: Buffer): void {
    this.#transmit(encoded, (bytes) => {
      const frame = decodeNodeFrame(bytes);
      if (frame.kind === 'replies') this.deps.events.replied(frame.replies, frame.clock);
      if (frame.kind === 'load') this.deps.events.reported?.(frame.report, frame.lastReceivedId);
    });
  }

  #transmit(bytes: Buffer, arrive: (bytes: Buffer) => void): void {
    const { counts, clock } = this.deps;
    counts.sdkMessages += 1;
    counts.sdkBytes += bytes.length;
    clock.setTimer(ROUND_TRIP_MS / 2, () => arrive(bytes));
  }
}
