/** Presents a Cassandra keyspace to the SDK as a single node. The driver chooses the server for each request. */
import { isReservedKey } from '../../core/idempotency/idempotency-record.js';
import { CLOCK_BOUND_MS, CONNECT_TIMEOUT_MS } from '../../core/defaults.js';
import { invalidArgument, type FulcrumError } from '../../core/errors.js';
import { defaultLevel } from '../../core/policy.js';
import { BallotGenerator } from '../../core/register/hlc.js';
import * as refusals from '../../core/requests/refusals.js';
import type { MutateRequest, Reply, Request } from '../../core/requests/request.js';
import type { ChangeTransport } from '../../ports/changes.js';
import type { Clock } from '../../ports/clock.js';
import type { Hello, NodeAddress, Pipe, PipeEvents, PipeTransport } from '../../ports/pipe.js';
import type { Random } from '../../ports/random.js';
import { openCql, type CqlSession } from './cql.js';
import { isMissingSchema, noTransactionsReply } from './failures.js';
import { KeyIndex } from './key-index.js';
import { IdempotentWrite } from './idempotent-write.js';
import { parseCassandraUrl, type CassandraConnection } from './connection-string.js';
import { ReceiptBuilder } from './receipts.js';
import { failureReply, KeyRows } from './key-rows.js';
import { readSettings, missingSchemaError } from './schema.js';
import { ServerClock } from './server-clock.js';
import { isTentative, isTransactional } from '../../core/register/operation.js';

export interface KeyspaceDeps {
  readonly clock: Clock;
  readonly random: Random;
}

/** Timeout per attempt. It exceeds Cassandra's default write timeout of 2 s so that the client receives the outcome. */
export const ATTEMPT_MS = 2_500;

/** Executes SDK requests against an open keyspace. */
export class Keyspace {
  readonly #rows: KeyRows;
  readonly #keyIndex: KeyIndex;
  readonly #receipts: ReceiptBuilder;
  readonly #ballotGenerator: BallotGenerator;
  readonly time: ServerClock;

  constructor(
    readonly cql: CqlSession,
    readonly connection: Pick<CassandraConnection, 'keyspace' | 'policy' | 'hosts'>,
    buckets: number | undefined,
    private readonly deps: KeyspaceDeps,
  ) {
    const { clock, random } = deps;
    const { policy } = connection;
    this.time = new ServerClock(clock);
    this.#receipts = new ReceiptBuilder(policy, cql);
    this.#keyIndex = new KeyIndex({ cql, clock, time: this.time, buckets });
    this.#rows = new KeyRows({
      ...deps,
      cql,
      policy,
      time: this.time,
      receipts: this.#receipts,
      order: this.#keyIndex,
    });
    const self = { node: 'client', incarnation: random.hex64() };
    this.#ballotGenerator = new BallotGenerator(self, CLOCK_BOUND_MS * 1_000, () => random.hex64());
  }

  /** Executes a request. Failures resolve as error replies. */
  answer(request: Request): Promise<Reply> {
    if (request.kind === 'list') return this.#keyIndex.page(request).catch(failureReply);
    if (request.kind === 'scan')
      return Promise.resolve(refusals.invalid('Cassandra lists keys, but coordinates no scan'));
    const mutation = request.kind === 'mutate' ? request.operation.mutation : undefined;
    if (mutation !== undefined && (isTransactional(mutation) || isTentative(mutation)))
      return Promise.resolve(noTransactionsReply());
    if (isReservedKey(request.key)) return Promise.resolve(refusals.reservedKey());
    if (request.kind === 'get') return this.#rows.get(request);
    const level = request.level ?? defaultLevel(this.connection.policy);
    return this.#keyIndex.confirmed(request, level, () => this.#mutate(request));
  }

  #mutate(request: MutateRequest): Promise<Reply> {
    if (request.idempotencyKey === null) return this.#rows.mutate(request);
    const deps = {
      ...this.deps,
      time: this.time,
      rows: this.#rows,
      receipts: this.#receipts,
      mint: this.#ballotGenerator,
    };
    return new IdempotentWrite(deps, request, request.idempotencyKey).run();
  }

  hello(): Hello {
    const { datacenter: id, replicas } = this.cql;
    const { keyspace, policy, hosts } = this.connection;
    return {
      cluster: keyspace,
      process: { node: id, incarnation: '0000000000000001' },
      policy,
      policyEpoch: 1,
      replicas,
      nodes: [{ id, address: hosts[0]! }],
      move: null,
      membersEpoch: 1,
      clock: this.time.now(),
      isExternal: true,
    };
  }
}

class KeyspacePipe implements Pipe {
  /** Always 0, because requests go directly to the CQL session. */
  readonly queuedBytes = 0;
  #isOpen = true;

  constructor(
    private readonly keyspace: Keyspace,
    private readonly events: PipeEvents,
  ) {}

  send(batch: Parameters<Pipe['send']>[0]): void {
    this.keyspace.time.keepFresh(this.keyspace.cql);
    for (const { id, request } of batch) {
      void this.keyspace.answer(request).then((reply) => {
        if (this.#isOpen) this.events.replied([{ id, reply }], this.keyspace.time.now());
      });
    }
  }

  /** Answers a health probe if any Cassandra node responds. */
  echo(batch: Parameters<Pipe['echo']>[0]): void {
    const { cql, time } = this.keyspace;
    time.check(cql, CONNECT_TIMEOUT_MS).then(
      () => {
        if (this.#isOpen) this.events.echoed(batch.map(({ id }) => id));
      },
      () => undefined,
    );
  }

  close(): void {
    this.#isOpen = false;
    void this.keyspace.cql.close();
  }
}

/** Uses the existing CQL session for the first connection and opens a new session for each reconnection. */
class KeyspaceTransport implements PipeTransport {
  #initialKeyspace: Keyspace | undefined;

  constructor(
    first: Keyspace,
    private readonly reopen: () => Promise<Keyspace>,
  ) {
    this.#initialKeyspace = first;
  }

  open(_address: string, _client: unknown, events: PipeEvents): Pipe {
    const opening = this.#initialKeyspace === undefined ? this.reopen() : Promise.resolve(this.#initialKeyspace);
    this.#initialKeyspace = undefined;
    let pipe: KeyspacePipe | undefined;
    let isClosed = false;
    opening.then(
      (keyspace) => {
        pipe = new KeyspacePipe(keyspace, events);
        if (isClosed) pipe.close();
        else events.opened(keyspace.hello());
      },
      (error: unknown) => events.closed(error as Error),
    );
    return {
      queuedBytes: 0,
      send: (batch) => pipe?.send(batch),
      echo: (batch) => pipe?.echo(batch),
      close: () => {
        isClosed = true;
        pipe?.close();
      },
    };
  }
}

/**
 * Returns the node list and transport for a client. Rejects if Cassandra is unreachable or the keyspace is not
 * initialized.
 */
export async function openKeyspace(
  url: string,
  discover: boolean,
  deps: KeyspaceDeps,
): Promise<{ readonly nodes: readonly NodeAddress[]; readonly transport: PipeTransport }> {
  const connection = await parseCassandraUrl(url);
  const open = async (): Promise<Keyspace> => {
    const cql = await openCql(connection, !discover).catch((error: unknown) => {
      throw isMissingSchema(error) ? missingSchemaError(connection.keyspace, error) : error;
    });
    try {
      const { buckets } = await readSettings(cql, connection.keyspace, CONNECT_TIMEOUT_MS);
      const keyspace = new Keyspace(cql, connection, buckets, deps);
      await keyspace.time.calibrate(cql, CONNECT_TIMEOUT_MS);
      return keyspace;
    } catch (error) {
      await cql.close();
      throw error;
    }
  };
  const first = await open();
  return { nodes: first.hello().nodes, transport: new KeyspaceTransport(first, open) };
}

const refusal = invalidArgument(
  'The Cassandra back end does not support `watch` or a near cache with `watch: true`. They need Fulcrum nodes',
);

/** A watch transport that rejects every watch, because the Cassandra back end cannot stream key changes. */
export const noChanges: ChangeTransport & { readonly refusal: FulcrumError } = {
  refusal,
  follow: (_address, _range, _since, listener) => {
    queueMicrotask(() => listener.ended(refusal));
    return () => undefined;
  },
};
