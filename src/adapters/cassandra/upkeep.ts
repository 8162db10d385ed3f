/** What operators do to a keyspace: make its tables, and take keys out of the order that have had no value for a while. */
import { setTimeout as sleep } from 'node:timers/promises';
import { CONNECT_TIMEOUT_MS, OPERATION_LIFETIME_MS } from '../../core/defaults.js';
import { refusedForNow, type FulcrumError } from '../../core/errors.js';
import type { Micros } from '../../core/register/ballot.js';
import { openCql, type Cql } from './cql.js';
import { LISTED_FOR_MS } from './key-order.js';
import { readPlace } from './place.js';
import { rowOf } from './rows.js';
import { LISTED, READ, readSettings, READ_TTL, schemaOf, UNLIST } from './schema.js';

/** Time for a change of the schema, and for every server to hear of it. */
const SCHEMA_MS = 30_000;
const SCHEMA_PAUSE_MS = 250;
const READ_MS = 10_000;
const KEYS_TOGETHER = 256;
/** By then nobody relies any more on a key's having been listed. */
const SETTLED = (LISTED_FOR_MS + OPERATION_LIFETIME_MS) * 1_000;

interface InitOptions {
  /** Copies in each datacenter; undefined: so many in that of the servers that were named. */
  readonly copies: ReadonlyMap<string, number> | number;
  readonly buckets: number;
  /** Whether the keyspace is there already, made by somebody who may. */
  readonly tablesOnly: boolean;
}

/** Makes what is missing, and gives the statements that were carried out. */
export async function initKeyspace(url: string, options: InitOptions): Promise<string[]> {
  const place = await readPlace(url);
  const cql = await openCql(place, false, false);
  try {
    const { copies, buckets, tablesOnly } = options;
    const everywhere = typeof copies === 'number' ? new Map([[cql.datacenter, copies]]) : copies;
    const replication = tablesOnly ? undefined : everywhere;
    const statements = schemaOf({ keyspace: place.keyspace, replication, buckets });
    await changeSchema(cql, statements);
    return statements;
  } finally {
    await cql.close();
  }
}

/** Carries the statements out in order, and resolves once all servers know what they made. Throws UNAVAILABLE. */
export async function changeSchema(cql: Cql, statements: readonly string[]): Promise<void> {
  for (const text of statements) {
    await runOnceKnown(cql, text);
    await untilAllKnow(cql);
  }
}

/**
 * The server that is asked may not have heard yet of the table that the statement before has made, or be too busy to answer in
 * time: each statement leaves what is there as it is, and may be sent again.
 */
async function runOnceKnown(cql: Cql, text: string): Promise<void> {
  const untilMs = performance.now() + SCHEMA_MS;
  for (;;) {
    try {
      await cql.run({ text, changes: false }, [], 'QUORUM', SCHEMA_MS);
      return;
    } catch (error) {
      const { code, retryable } = error as Partial<FulcrumError>;
      const mayPass = retryable === true || (code === 'INVALID_ARGUMENT' && text.startsWith('INSERT'));
      if (!mayPass || performance.now() > untilMs) throw error;
      await sleep(SCHEMA_PAUSE_MS);
    }
  }
}

/** Any server may be asked next, by this command or by clients, and one that has not heard of a change would refuse. */
async function untilAllKnow(cql: Cql): Promise<void> {
  const untilMs = performance.now() + SCHEMA_MS;
  while (!(await cql.agreesOnSchema())) {
    if (performance.now() > untilMs)
      throw refusedForNow('UNAVAILABLE', 'not all servers have heard of the last change of the schema yet: ask again');
    await sleep(SCHEMA_PAUSE_MS);
  }
}

interface Swept {
  readonly examined: number;
  readonly removed: number;
}

/** Needs every replica: a value that only one of them has keeps its key. */
export async function sweepKeyspace(url: string, tell: (examined: number) => void): Promise<Swept> {
  const place = await readPlace(url);
  const cql = await openCql(place, false);
  const swept = { examined: 0, removed: 0 };
  try {
    const { buckets, now } = await readSettings(cql, place.keyspace, CONNECT_TIMEOUT_MS);
    for (let bucket = 0; bucket < buckets; bucket += 1) {
      for (let after = ''; ;) {
        const { rows } = await cql.run(LISTED, [bucket, after, KEYS_TOGETHER], 'ALL', READ_MS);
        const old = rows.filter(({ written }) => Number(written) < Number(now) * 1_000 - SETTLED);
        const dead = await Promise.all(old.map(({ key }) => hasNoValue(cql, key as string, Number(now) * 1_000)));
        const gone = old.filter((_, index) => dead[index]);
        await Promise.all(gone.map(({ key, written }) => cql.run(UNLIST, [written, bucket, key], 'ALL', READ_MS)));
        tell((swept.examined += rows.length));
        swept.removed += gone.length;
        if (rows.length < KEYS_TOGETHER) break;
        after = rows.at(-1)!['key'] as string;
      }
    }
    return swept;
  } finally {
    await cql.close();
  }
}

async function hasNoValue(cql: Cql, key: string, now: Micros): Promise<boolean> {
  const { rows: found } = await cql.run(READ_TTL, [key], 'ALL', READ_MS);
  if (found.length === 0) return true;
  if (found[0]!['ttl'] === null) return false;
  const { rows } = await cql.run(READ, [key], 'ALL', READ_MS);
  const { state } = rowOf(rows[0]);
  return state === null || !state.hasValue || state.isExpired(now);
}
