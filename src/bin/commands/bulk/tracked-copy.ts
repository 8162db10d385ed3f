/** Reads a running cluster for `backup` and `export`, with each transaction wholly or not at all. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ClusterReader } from '../../../adapters/backup/cluster-reader.js';
import type { BackupPages } from '../../../adapters/backup/part-files.js';
import { RateLimit } from '../../../adapters/backup/rate-limit.js';
import { ReadyNodes } from '../../../adapters/backup/ready-nodes.js';
import { SlotMarks } from '../../../adapters/backup/slot-marks.js';
import { TransactionTracker } from '../../../adapters/backup/transaction-tracker.js';
import { AdminClient } from '../../../adapters/grpc/admin/admin-client.js';
import { systemClock } from '../../../adapters/system/system-clock.js';
import { MsgpackValueCodec } from '../../../adapters/wire/value-codec.js';
import { FulcrumError } from '../../../core/errors.js';
import type { Level } from '../../../core/level.js';
import { MARK_LIFETIME_MS } from '../../../core/transaction/slot.js';
import type { Client } from '../../../index.js';
import type { NodesOptions } from '../../arguments.js';
import { locateNodes } from '../../cluster/locate-cluster.js';
import { STOP_SIGNALS } from '../../stop-signals.js';
import type { Output } from '../../terminal/output.js';
import { startProgress, type Progress } from '../../terminal/progress.js';

export interface CopyOptions extends NodesOptions {
  /** Read rate limit in bytes per second. */
  readonly rate?: number;
  readonly level?: Level;
  /** Whether to include each transaction wholly or not at all. */
  readonly atomic: boolean;
}

/** Time limit for an interrupted command to remove its marks from the cluster. */
const CLEANUP_TIMEOUT_MS = 2_000;

/** The caller closes the result. */
export async function nodesOf(client: Client, options: NodesOptions): Promise<ReadyNodes> {
  const { nodes: given, ...credentials } = await locateNodes(options);
  const addresses = client.cluster.nodes.map(({ address }) => address);
  return new ReadyNodes(addresses, (one) => new AdminClient(one, new MsgpackValueCodec(), credentials), given);
}

export class TrackedCopy implements AsyncDisposable {
  readonly reader: ClusterReader;
  readonly #tracker: TransactionTracker;
  readonly #stopListening: () => void;
  #limit = new RateLimit();

  constructor(
    nodes: ReadyNodes,
    private readonly options: CopyOptions,
  ) {
    this.reader = new ClusterReader(nodes);
    this.#tracker = new TransactionTracker({
      marks: new SlotMarks(nodes),
      clock: systemClock,
      read: (keys) => this.reader.readAgain(keys),
    });
    this.#stopListening = endOnSignal(this.#tracker);
  }

  /** Call this before reading any key. */
  async begin(output: Output): Promise<void> {
    if (this.options.atomic) await beginTracking(this.#tracker, output);
    this.#limit = new RateLimit(this.options.rate);
  }

  /** Passes on pages of {@link reader}, within the rate limit and with progress. */
  read(title: string, pages: BackupPages): BackupPages {
    return this.#step(title, this.#tracker.guard(throttlePages(pages, this.#limit)));
  }

  /** After the copy, yields the keys that transactions have changed meanwhile. */
  async *overrides(title: string): BackupPages {
    if (this.options.atomic)
      yield* this.#step(`${title}: changes by transactions`, this.#tracker.overrides(this.#limit));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#tracker.end();
    this.#stopListening();
    this.reader[Symbol.dispose]();
  }

  #step(title: string, pages: BackupPages): BackupPages {
    return withProgress(title, this.options.level === 'ALL' ? requireAllNodes(pages, this.reader.missing) : pages);
  }
}

async function beginTracking(tracker: TransactionTracker, output: Output): Promise<void> {
  let progress: Progress | undefined;
  const onWait = (waitedMs: number): void => {
    if (progress === undefined)
      output.note(
        `Waiting for another backup or export of this cluster. If it was killed, this takes up to ${MARK_LIFETIME_MS / 1_000} s.`,
      );
    progress ??= startProgress('waiting', undefined, 's', 1_000);
    progress.update(waitedMs);
  };
  await tracker.begin(onWait).finally(() => progress?.stop());
}

/**
 * Installs signal handlers that remove the backup-in-progress marks before the process exits, so that the next backup
 * need not wait for the marks to expire. Returns a function that removes the handlers.
 */
function endOnSignal(tracker: TransactionTracker): () => void {
  const stopListening = (): void => {
    for (const signal of STOP_SIGNALS) process.off(signal, onSignal);
  };
  const onSignal = (signal: NodeJS.Signals): void => {
    stopListening();
    void Promise.race([tracker.end(), sleep(CLEANUP_TIMEOUT_MS)]).then(() =>
      process.removeAllListeners(signal).kill(process.pid, signal),
    );
  };
  for (const signal of STOP_SIGNALS) process.on(signal, onSignal);
  return stopListening;
}

async function* withProgress(title: string, pages: BackupPages): BackupPages {
  const progress = startProgress(title, undefined, 'keys');
  let keys = 0;
  try {
    for await (const page of pages) {
      progress.update((keys += page.length));
      yield page;
    }
  } finally {
    progress.stop();
  }
}

async function* throttlePages(pages: BackupPages, limit: RateLimit): BackupPages {
  for await (const page of pages) {
    await limit.admit(page);
    yield page;
  }
}

/** Passes batches through, but throws UNAVAILABLE once any node is unreachable, so that the previous backup is kept. */
async function* requireAllNodes<Page>(pages: AsyncIterable<Page>, nodes: ReadonlySet<string>): AsyncGenerator<Page> {
  for await (const page of pages) {
    if (nodes.size > 0) {
      const missing = [...nodes].sort();
      const message =
        `Level ALL needs every node, but the command could not read from ${missing.join(', ')}. Any previous backup or export is unchanged. ` +
        'Retry when all nodes are available, or omit --level to read from a majority.';
      throw new FulcrumError({ code: 'UNAVAILABLE', message, definite: true, retryable: true, missing });
    }
    yield page;
  }
}
