/** Simulated senders that use an upload budget as the servers do. */
import { UploadBudget, type Upload } from '../../../src/core/limits/upload-budget.js';
import { FakeClock } from '../../client/fake-clock.js';

export const KIBIBYTE = 1024;
export const MEBIBYTE = 1024 * KIBIBYTE;
export const BUDGET_BYTES = 32 * MEBIBYTE;
const STEP_MS = 100;
const CHUNK_BYTES = 64 * KIBIBYTE;

/** Returns the arguments of `reserve` for a request of which `received` bytes have arrived, if it needs any. */
type Reader = (received: number, size: number) => readonly [bytes: number, sizeBytes: number] | undefined;

function doubling(unreservedBytes: number): Reader {
  return (received, size) => {
    const bytes = Math.min(size, 2 * received);
    return bytes > unreservedBytes ? [bytes, size] : undefined;
  };
}

export const READERS = {
  'gRPC calls and HTTP bodies': doubling(16 * KIBIBYTE),
  'SDK frames': doubling(64 * KIBIBYTE),
  // The size of a command is unknown, so its buffer doubles.
  'Redis commands': (received) => {
    const bytes = 2 ** Math.ceil(Math.log2(received + CHUNK_BYTES));
    return received > CHUNK_BYTES ? [bytes, bytes] : undefined;
  },
} satisfies Record<string, Reader>;

export interface Plan {
  readonly connection: string;
  readonly user: string | undefined;
  readonly startMs: number;
  readonly sizeBytes: number;
  /** Sent as fast as the server reads. */
  readonly burstBytes: number;
  /** The rate of the rest. */
  readonly bytesPerSecond: number;
  /** Whether a refused upload starts again. */
  readonly repeats?: boolean;
}

export class Transfer {
  state: 'reading' | 'waiting' | 'done' | 'refused' = 'reading';
  receivedBytes = 0;
  waitedMs = 0;
  readonly #upload: Upload;

  constructor(
    readonly plan: Plan,
    budget: UploadBudget,
    private readonly reader: Reader,
  ) {
    this.#upload = budget.open(plan.connection, {
      user: () => plan.user,
      granted: () => void (this.state = 'reading'),
      refused: () => void (this.state = 'refused'),
    });
  }

  /** The bytes in the server's buffer beyond those of a small request and one chunk. */
  get bufferedBytes(): number {
    return this.state === 'done' || this.state === 'refused' ? 0 : Math.max(0, this.receivedBytes - 2 * CHUNK_BYTES);
  }

  step(): void {
    const { sizeBytes, burstBytes, bytesPerSecond } = this.plan;
    if (this.state === 'waiting') this.waitedMs += STEP_MS;
    const stepBytes = Math.ceil((bytesPerSecond * STEP_MS) / 1_000);
    const untilBytes = Math.min(sizeBytes, Math.max(burstBytes, this.receivedBytes + stepBytes));
    while (this.state === 'reading' && this.receivedBytes < untilBytes) {
      const bytes = Math.min(CHUNK_BYTES, untilBytes - this.receivedBytes);
      this.receivedBytes += bytes;
      this.#upload.received(bytes);
      const needed = this.reader(this.receivedBytes, sizeBytes);
      if (needed !== undefined && !this.#upload.reserve(...needed)) this.state = 'waiting';
    }
    if (this.state !== 'reading' || this.receivedBytes < sizeBytes) return;
    this.state = 'done';
    this.#upload.release();
  }

  abort(): void {
    this.#upload.release();
  }
}

export interface Outcome {
  /** The last attempt of each plan. */
  readonly transfers: readonly Transfer[];
  readonly peakBytes: number;
  /** The reserved bytes, waiting uploads and timers that are left after every sender has gone. */
  readonly leftovers: readonly number[];
}

/** Runs until the first `awaited` plans have ended, for at most five simulated minutes. */
export async function simulate(reader: Reader, plans: readonly Plan[], awaited = plans.length): Promise<Outcome> {
  const clock = new FakeClock();
  const budget = new UploadBudget(clock, 1 / 4);
  const transfers = plans.map((plan) => new Transfer(plan, budget, reader));
  const isInFlight = ({ state }: Transfer): boolean => state === 'reading' || state === 'waiting';
  let peakBytes = 0;
  for (let nowMs = 0; nowMs < 300_000 && transfers.slice(0, awaited).some(isInFlight); nowMs += STEP_MS) {
    for (const [index, transfer] of transfers.entries()) {
      const { plan, state } = transfer;
      if (state === 'refused' && plan.repeats === true) transfers[index] = new Transfer(plan, budget, reader);
      else if (nowMs >= plan.startMs) transfer.step();
    }
    const bufferedBytes = transfers.reduce((sum, transfer) => sum + transfer.bufferedBytes, 0);
    peakBytes = Math.max(peakBytes, bufferedBytes, budget.reservedBytes);
    await clock.pass(STEP_MS);
  }
  for (const transfer of transfers) transfer.abort();
  return { transfers, peakBytes, leftovers: [budget.reservedBytes, budget.waitingCount, clock.timers] };
}
