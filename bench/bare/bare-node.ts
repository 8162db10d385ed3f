/**
 * A node that does only the I/O of a real node, to show the best throughput that the transport and disk allow. It syncs
 * writes on a majority and contacts one peer per read. It has no consensus, validation or failure handling. Forked with
 * an IPC channel as `bare-node.js FOLDER RECORD_BYTES`.
 */
import { Server, ServerCredentials, type ServerDuplexStream, type UntypedHandleCall } from '@grpc/grpc-js';
import { passBytesThrough } from '../../src/adapters/grpc/frame-stream.js';
import { ClientStreams } from '../../src/adapters/grpc/client-streams.js';
import { SERVER_OPTIONS } from '../../src/adapters/grpc/grpc-options.js';
import { openLogFiles } from '../../src/adapters/disk/wal-files.js';
import {
  decodeItems,
  decodeNumbers,
  encodeItems,
  encodeNumbers,
  BARE_PATH,
  KIND,
  kindOf,
  numberOf,
  rewriteHeader,
  type BareItem,
} from './bare-frames.js';
import { BareLog } from './bare-log.js';

/** A majority of the three nodes: this node and one peer. */
const MAJORITY = 2;

type Call = ServerDuplexStream<Buffer, Buffer>;

class BareNode {
  readonly #values = new Map<string, Uint8Array>();
  readonly #peers: ClientStreams[] = [];
  /** Callbacks for peer acknowledgements, by frame sequence number. */
  readonly #waiting = new Map<number, () => void>();
  readonly #answers = new Map<Call, ReplyBatcher>();
  #lastNumber = 0;

  constructor(
    private readonly log: BareLog,
    private readonly recordBytes: number,
  ) {}

  serve(call: Call): void {
    this.#answers.set(call, new ReplyBatcher(call));
    call.on('data', (frame: Buffer) => this.#received(frame, call));
    call.on('error', () => call.end());
    call.on('end', () => call.end());
  }

  dial(address: string): void {
    const received = (frame: Buffer): void => {
      for (const number of decodeNumbers(frame)) this.#waiting.get(number)?.();
    };
    const hello = (): Buffer => encodeItems(KIND.puts, []);
    this.#peers.push(new ClientStreams({ address, path: BARE_PATH, hello, received, closed: () => process.exit(1) }));
  }

  #received(frame: Buffer, call: Call): void {
    const items = decodeItems(frame);
    const answers = this.#answers.get(call)!;
    switch (kindOf(frame)) {
      case KIND.puts:
        return items.length > 0 ? this.#put(frame, items, answers) : undefined;
      case KIND.reads:
        return this.#read(frame, items, answers);
      case KIND.copies:
        return this.#store(items, () => answers.taken(numberOf(frame)));
      default:
        for (const { key } of items) this.#values.get(key);
        return answers.taken(numberOf(frame));
    }
  }

  #put(frame: Buffer, items: readonly BareItem[], answers: ReplyBatcher): void {
    let copies = 0;
    const copied = (): void => {
      copies += 1;
      if (copies === MAJORITY) answers.done(items);
    };
    this.#store(items, copied);
    this.#ask(this.#peers, rewriteHeader(frame, KIND.copies, this.#next(copied)));
  }

  #read(frame: Buffer, items: readonly BareItem[], answers: ReplyBatcher): void {
    const number = this.#next(() => {
      answers.values(items.map(({ id, key }) => ({ id, key: '', value: this.#values.get(key)! })));
    });
    this.#ask(this.#peers.slice(0, MAJORITY - 1), rewriteHeader(frame, KIND.comparisons, number));
  }

  #ask(peers: readonly ClientStreams[], frame: Buffer): void {
    for (const peer of peers) peer.send(frame, false);
  }

  #next(taken: () => void): number {
    this.#lastNumber += 1;
    this.#waiting.set(this.#lastNumber, taken);
    // Delete an old callback so that the map stays bounded. It is no longer needed, because far fewer than 2^16 frames
    // are ever in flight.
    this.#waiting.delete(this.#lastNumber - 2 ** 16);
    return this.#lastNumber;
  }

  #store(items: readonly BareItem[], stored: () => void): void {
    const records = items.map(({ key, value }) => {
      const record = Buffer.allocUnsafe(this.recordBytes);
      record.set(value);
      this.#values.set(key, record.subarray(0, value.length));
      return record;
    });
    this.log.write(records, stored);
  }
}

/** Batches the replies to one stream per event loop iteration. */
class ReplyBatcher {
  #done: number[] = [];
  #taken: number[] = [];
  #values: BareItem[] = [];
  #isArmed = false;

  constructor(private readonly call: Call) {}

  done(items: readonly BareItem[]): void {
    for (const { id } of items) this.#done.push(id);
    this.#arm();
  }

  taken(number: number): void {
    this.#taken.push(number);
    this.#arm();
  }

  values(items: readonly BareItem[]): void {
    this.#values.push(...items);
    this.#arm();
  }

  #arm(): void {
    if (this.#isArmed) return;
    this.#isArmed = true;
    setImmediate(() => this.#send());
  }

  #send(): void {
    this.#isArmed = false;
    if (this.#done.length > 0) this.call.write(encodeNumbers(KIND.done, this.#done));
    if (this.#taken.length > 0) this.call.write(encodeNumbers(KIND.taken, this.#taken));
    if (this.#values.length > 0) this.call.write(encodeItems(KIND.values, this.#values));
    this.#done = [];
    this.#taken = [];
    this.#values = [];
  }
}

async function main(folder: string, recordBytes: number): Promise<void> {
  const node = new BareNode(new BareLog(await openLogFiles(folder)), recordBytes);
  const server = new Server(SERVER_OPTIONS);
  const [requestSerialize, requestDeserialize, responseSerialize, responseDeserialize] = [
    passBytesThrough,
    passBytesThrough,
    passBytesThrough,
    passBytesThrough,
  ];
  const codecs = { requestSerialize, requestDeserialize, responseSerialize, responseDeserialize };
  const pipe = { path: BARE_PATH, requestStream: true, responseStream: true, ...codecs };
  server.addService({ pipe }, { pipe: ((call: Call) => node.serve(call)) as UntypedHandleCall });
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) => {
      if (error === null) resolve(bound);
      else reject(error);
    });
  });
  process.on('disconnect', () => process.exit(0));
  process.on('message', (peers: readonly string[]) => {
    for (const peer of peers) node.dial(peer);
  });
  process.send!(`127.0.0.1:${port}`);
}

await main(process.argv[2]!, Number(process.argv[3]));
