/** Reads full records, including their replication metadata, for backups. */
import { majority, type Level } from '../../core/level.js';
import { FulcrumError } from '../../core/errors.js';
import type { ReceiptShape } from '../../core/receipt.js';
import type { ErrorReply } from '../../core/requests/request.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { isNoBallot, type Ballot } from '../../core/register/ballot.js';
import type { State } from '../../core/register/state.js';
import type { Ring } from '../../core/placement/ring.js';
import type { Kv } from '../../ports/kv.js';
import type { RecordsCallback, RecordsRequest } from '../../ports/admin.js';
import type { BackupRangeResult } from '../scan/backup-range-read.js';
import type { ScanService } from '../scan/scan-service.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import * as refusals from '../../core/requests/refusals.js';

/** Maximum concurrent reads, so that a backup does not starve client requests. */
const CONCURRENCY = 32;
/** A reply ends once it exceeds this size. The limit leaves space for one more value in a gRPC message. */
const REPLY_BYTES_MAX = 2 * 1024 * 1024;
/** Read timeout, long enough for the failure detector to notice a dead replica. */
const TIMEOUT_MS = 2_000;

interface BackupReadDeps {
  readonly execute: Kv['execute'];
  readonly ring: Ring;
  readonly scans: ScanService;
}

interface FullRead {
  readonly accepted: Ballot;
  /** Null if the key has not even a tombstone. */
  readonly state: State | null;
  readonly answered: readonly string[];
}

/** Reads the records of the keys in order for a backup, stopping when the reply reaches its size limit. */
export function readBackupRecords(deps: BackupReadDeps, request: RecordsRequest, done: RecordsCallback): void {
  deps.scans.agreedRecords(request, REPLY_BYTES_MAX, (agreed) => readRemaining(deps, request, agreed, done));
}

/** Completes the result of the range reads with a normal read of each other key. */
function readRemaining(
  { execute, ring }: BackupReadDeps,
  { keys, withTombstones, withRetained }: RecordsRequest,
  agreed: BackupRangeResult,
  done: RecordsCallback,
): void {
  const found: (ReplicaRecord | null)[] = [];
  const missing = new Set(agreed.missing);
  let failure: FulcrumError | undefined;
  let bytes = 0;
  const add = (index: number, { accepted, state }: Pick<FullRead, 'accepted' | 'state'>): void => {
    const isWanted = state !== null && (state.hasValue || withTombstones === true);
    const record = isWanted ? backupRecord(accepted, state, withRetained) : null;
    found[index] = record;
    bytes += record?.state?.size ?? 0;
  };
  const read = (index: number, ended: () => void): void => {
    // Start no more reads after a failure or at the size limit. Reads in flight still finish, so the result has no
    // gaps.
    if (failure !== undefined || bytes > REPLY_BYTES_MAX) return ended();
    const known = agreed.records[index];
    if (known !== undefined) {
      add(index, known);
      return ended();
    }
    const key = keys[index]!;
    readFullRecord(execute, ring.replicasOf(key).length, key, 'ALL', (fullRead) => {
      if (fullRead instanceof FulcrumError) failure = fullRead;
      else {
        add(index, fullRead);
        // Look up the replicas again, because a rebalance may have moved the key during the read.
        for (const replica of ring.replicasOf(key)) if (!fullRead.answered.includes(replica)) missing.add(replica);
      }
      ended();
    });
  };
  forEachLimited([...agreed.records.keys()], CONCURRENCY, read, () => {
    if (failure === undefined) done(null, found.slice(0, countRecordsThatFit(found)), [...missing]);
    else done(failure, [], []);
  });
}

/**
 * Reads at ALL, because a write at ONE may exist on a single replica. Falls back to QUORUM, which still sees every
 * write that a majority acknowledged. Fails without a majority, even under a PA policy.
 */
function readFullRecord(
  execute: Kv['execute'],
  replicas: number,
  key: string,
  level: Level,
  done: (fullRead: FullRead | FulcrumError) => void,
): void {
  execute({ kind: 'get', key, level, allowStale: false, timeoutMs: TIMEOUT_MS, includesState: true }, (reply) => {
    // A degraded read does not wait for a pending write, which may already be committed (rule T8).
    if (reply.kind === 'value' && !reply.receipt.degraded && reply.receipt.replicas.length >= majority(replicas)) {
      const { accepted, state } = reply;
      const answered = reply.receipt.replicas;
      // A read that was forwarded has no state.
      if (state === undefined && !isNoBallot(accepted)) return done(new FulcrumError(refusals.notReplica().error));
      return done({ accepted, state: state ?? null, answered });
    }
    if (level === 'ALL') return readFullRecord(execute, replicas, key, 'QUORUM', done);
    done(
      new FulcrumError(
        (reply.kind === 'value' ? tooFewReplicasError(reply.receipt, replicas) : (reply as ErrorReply)).error,
      ),
    );
  });
}

/** Omits the fields in which replicas may differ, so that an unchanged key has the same bytes in every backup. */
function backupRecord(accepted: Ballot, stored: State, withRetained = false): ReplicaRecord {
  const state = stored.with({ intent: null, retained: withRetained ? stored.retained : null });
  return { promised: accepted, accepted, state, maxOpTime: state.opTimeMax };
}

function tooFewReplicasError({ replicas: answered, missing }: ReceiptShape, replicas: number): ErrorReply {
  return refusals.unavailable({ level: 'QUORUM', required: majority(replicas), received: answered.length, missing });
}

/** Returns how many leading records fit in one message. The first always fits. */
function countRecordsThatFit(records: readonly (ReplicaRecord | null)[]): number {
  let bytes = 0;
  const end = records.findIndex((record) => {
    if (bytes > REPLY_BYTES_MAX) return true;
    bytes += record?.state?.size ?? 0;
    return false;
  });
  return end < 0 ? records.length : end;
}
