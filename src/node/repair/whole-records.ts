/** Records as they are, for a copy of what the cluster holds: read as any caller reads, and with all that is in them. */
import { majority, type Level } from '../../core/level.js';
import { FulcrumError } from '../../core/errors.js';
import type { ReceiptShape } from '../../core/receipt.js';
import type { ErrorReply } from '../../core/request.js';
import type { Record } from '../../core/register/register.js';
import type { Ring } from '../../core/ring.js';
import type { Kv } from '../../ports/kv.js';
import type { RecordsDone } from '../../ports/admin.js';
import { fewAtOnce } from './few-at-once.js';
import * as refusals from '../../core/refusals.js';

/** Requests of callers take their turns between them. */
const AT_ONCE = 32;
/** Bytes after which an answer ends: with one value more, it still fits into a message. */
const BYTES_MAX = 2 * 1024 * 1024;
/** A home replica that has stopped is known to have by then. */
const TIMEOUT_MS = 2_000;

interface WholeRead {
  /** null: the key has no value. */
  readonly record: Record | null;
  readonly answered: readonly string[];
}

/** `execute`: carries out a request of the cluster's own. */
export function wholeRecords(execute: Kv['execute'], ring: Ring, keys: readonly string[], done: RecordsDone): void {
  const found: (Record | null)[] = [];
  const missing = new Set<string>();
  let failure: FulcrumError | undefined;
  let bytes = 0;
  const read = (index: number, ended: () => void): void => {
    // Whatever began earlier is still answered, so that no key is left out before the last one that is there.
    if (failure !== undefined || bytes > BYTES_MAX) return ended();
    const key = keys[index]!;
    readWhole(execute, ring.homeReplicas(key).length, key, 'ALL', (whole) => {
      if (whole instanceof FulcrumError) failure = whole;
      else {
        found[index] = whole.record;
        bytes += whole.record?.state?.size ?? 0;
        // Asked anew: the read may have waited for its key to move.
        for (const home of ring.homeReplicas(key)) if (!whole.answered.includes(home)) missing.add(home);
      }
      ended();
    });
  };
  fewAtOnce([...keys.keys()], AT_ONCE, read, () => {
    if (failure === undefined) done(null, found.slice(0, fitting(found)), [...missing]);
    else done(failure, [], []);
  });
}

/**
 * Reads at ALL, since a write at ONE may be at any one home replica. Where one of them does not answer, a majority has
 * everything that was acknowledged by one; under PA, where less than that answers too, it is refused.
 */
function readWhole(
  execute: Kv['execute'],
  replicas: number,
  key: string,
  level: Level,
  done: (whole: WholeRead | FulcrumError) => void,
): void {
  execute({ kind: 'get', key, level, allowStale: false, timeoutMs: TIMEOUT_MS, whole: true }, (reply) => {
    if (reply.kind === 'value' && reply.receipt.replicas.length >= majority(replicas)) {
      const { accepted, state, value } = reply;
      const answered = reply.receipt.replicas;
      if (value === null) return done({ record: null, answered });
      if (state === undefined) return done(new FulcrumError(refusals.notHome().error));
      return done({ record: { promised: accepted, accepted, state, maxOpTime: state.opTimeMax }, answered });
    }
    if (level === 'ALL') return readWhole(execute, replicas, key, 'QUORUM', done);
    done(new FulcrumError((reply.kind === 'value' ? tooFew(reply.receipt, replicas) : (reply as ErrorReply)).error));
  });
}

function tooFew({ replicas: answered, missing }: ReceiptShape, replicas: number): ErrorReply {
  return refusals.unavailable({ level: 'QUORUM', required: majority(replicas), received: answered.length, missing });
}

/** How many of the first ones a message takes: one at least. */
function fitting(records: readonly (Record | null)[]): number {
  let bytes = 0;
  const end = records.findIndex((record) => {
    if (bytes > BYTES_MAX) return true;
    bytes += record?.state?.size ?? 0;
    return false;
  });
  return end < 0 ? records.length : end;
}
