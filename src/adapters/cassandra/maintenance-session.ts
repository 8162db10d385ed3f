/** The CQL session of a maintenance command. Its statements are idempotent, so it retries them. */
import { FulcrumError, quoteCause } from '../../core/errors.js';
import type { Random } from '../../ports/random.js';
import type { CqlSession, CqlResult, CqlLevel, Statement } from './cql.js';
import { isReadFailure } from './failures.js';
import type { Directory } from './index-directory.js';
import { readDirectory, SWAP_DIRECTORY, type StoredDirectory } from './index-tables.js';
import { READ_CLOCK, valuePreservingStatement } from './schema.js';

const STATEMENT_TIMEOUT_MS = 15_000;
const ATTEMPTS = 5;
const RETRY_DELAY_MS = 250;
const CONCURRENCY = 8;
const BATCH_MAX = 64;

/** What a maintenance command is doing. `done` counts up to `total`, if that is known. */
export interface MaintenanceProgress {
  readonly phase: 'examining' | 'waiting for clients' | 'copying' | 'indexing values';
  readonly done: number;
  readonly total?: number;
  readonly unit: 'keys' | 's' | '%';
}

export interface MaintenanceDeps {
  readonly random: Random;
  readonly sleep: (ms: number) => Promise<void>;
  readonly onProgress: (step: MaintenanceProgress) => void;
  /** A sweep splits a segment whose partitions have more entries than this. */
  readonly partitionKeysMax: number;
}

export function groupsOf<T>(items: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));
}

export class MaintenanceSession {
  constructor(
    private readonly cql: Pick<CqlSession, 'run'>,
    readonly deps: MaintenanceDeps,
  ) {}

  async run(statement: Statement, values: readonly unknown[], level: CqlLevel): Promise<CqlResult> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.cql.run(statement, values, level, STATEMENT_TIMEOUT_MS);
      } catch (error) {
        if (!(error instanceof FulcrumError) || !error.retryable || isReadFailure(error)) throw error;
        if (attempt === ATTEMPTS) throw withMaintenanceAdvice(error);
        await this.deps.sleep(attempt * RETRY_DELAY_MS);
      }
    }
  }

  /** Runs a statement on every replica and returns its rows. */
  async all(statement: Statement, values: readonly unknown[] = []): Promise<CqlResult['rows']> {
    return (await this.run(statement, values, 'ALL')).rows;
  }

  /** Runs a statement on every replica once per row of parameters, in batches that each address one partition. */
  batches({ text }: Statement, partitions: readonly (readonly unknown[])[][]): Promise<void> {
    const batches = partitions.flatMap((rows) => groupsOf(rows, BATCH_MAX));
    return this.each(batches, (rows) => {
      // Repeat a row up to a power of two, so that Cassandra prepares only a few statements.
      const size = 2 ** Math.ceil(Math.log2(rows.length));
      const values = Array.from({ length: size }, (_, at) => rows[at] ?? rows[0]!).flat();
      return this.all(valuePreservingStatement(`BEGIN UNLOGGED BATCH ${`${text}; `.repeat(size)}APPLY BATCH`), values);
    });
  }

  async nowMs(): Promise<number> {
    return Number((await this.run(READ_CLOCK, [], 'ONE')).rows[0]!['now']);
  }

  /** Runs `work` for each item, a few at a time, and starts no more after a failure. */
  async each<T>(items: readonly T[], work: (item: T) => Promise<unknown>, concurrency = CONCURRENCY): Promise<void> {
    const left = [...items].reverse();
    const worker = async (): Promise<void> => {
      while (left.length > 0) await work(left.pop()!);
    };
    await Promise.all(Array.from({ length: concurrency }, worker)).finally(() => (left.length = 0));
  }

  directory(): Promise<StoredDirectory> {
    return readDirectory(this, 'ALL', STATEMENT_TIMEOUT_MS);
  }

  /**
   * Applies an idempotent change to the directory, and returns the result once every replica has it. It writes even if
   * nothing changes, because a process that crashed may have left its own change on only some replicas.
   */
  async publish(change: (directory: Directory) => Directory): Promise<Directory> {
    for (;;) {
      const { revision, directory } = await this.directory();
      const changed = change(directory);
      const [row] = await this.all(SWAP_DIRECTORY, [revision + 1, JSON.stringify(changed), revision]);
      if (row?.['[applied]'] === true) return changed;
      await this.deps.sleep(this.deps.random.unit() * RETRY_DELAY_MS);
    }
  }
}

/** Replaces the advice for ordinary calls, such as a lower consistency level, with the advice for maintenance. */
function withMaintenanceAdvice(error: FulcrumError): FulcrumError {
  const message = `${quoteCause(error)}. No key is lost. Maintenance needs every replica: run the command again when all are up, and it continues`;
  return new FulcrumError({ ...error.toJSON(), message }, { cause: error });
}
