/**
 * Lists this node's keys and write conflicts. Each request first reserves memory for a full page, and is rejected if
 * the node is overloaded.
 */
import { LIST_BATCH_MAX, LISTED_BYTES_MAX } from '../../core/defaults.js';
import { FulcrumError } from '../../core/errors.js';
import type { Micros } from '../../core/register/ballot.js';
import { compareIn, NO_KEYS, publicRange, type KeyPage, type KeyRange } from '../../core/scan/key-range.js';
import type { ListRequest, Reply } from '../../core/request.js';
import type { AdminService } from '../../ports/admin.js';
import type { Epochs } from '../../ports/peers.js';
import type { Done, Store } from '../../ports/store.js';
import type { Admission } from './load-shedding.js';
import * as refusals from '../../core/refusals.js';

/** For load shedding, all requests that list conflicts count as one connection with this name. */
const OPERATORS = 'operators';

interface ListDeps {
  readonly store: Store;
  readonly admission: Admission;
  readonly node: {
    /** Returns the current time for deciding whether a value has expired. */
    readonly now: () => Micros;
    readonly epochs: Epochs;
  };
}

/** Lists one page of this node's keys in a range. */
export function listLocalKeys(
  parts: ListDeps,
  request: ListRequest,
  connection: string,
  done: (reply: Reply) => void,
): void {
  const { store, admission, node } = parts;
  if (request.members !== undefined && request.members !== node.epochs.config)
    return done(refusals.membershipMismatch());
  const range = publicRange(request);
  if (range === undefined) return done({ kind: 'keys', ...NO_KEYS });
  const full = admission.take(LISTED_BYTES_MAX, connection);
  if (full !== undefined) return done(refusals.overloaded(full));
  const answer: Done<KeyPage> = (error, page) => {
    admission.release(LISTED_BYTES_MAX, connection);
    done(error === null ? { kind: 'keys', ...page } : refusals.unreadable(error.message));
  };
  store.list(range, Math.min(Math.max(1, request.limit), LIST_BATCH_MAX), (error, page) => {
    if (error === null && page.keys.length > 0) withoutExpired(parts, range, page, answer);
    else answer(error, page);
  });
}

/** Reports expired keys as deleted, even if their tombstones have not been written yet. */
function withoutExpired({ store, node }: ListDeps, range: KeyRange, page: KeyPage, done: Done<KeyPage>): void {
  const time = node.now();
  store.expiring(null, time, LIST_BATCH_MAX, (failure, expiries) => {
    const listed = new Set(page.keys);
    const due = expiries.map(({ key }) => key).filter((key) => listed.has(key));
    if (failure !== null || due.length === 0) return done(failure, page);
    // Check the records, because a key may have been rewritten with a later expiry.
    store.read(due, (error, records) => {
      const expired = due.flatMap((key, index) => {
        const record = records[index];
        return record?.state?.isExpired(time) === true ? { key, accepted: record.accepted } : [];
      });
      for (const { key } of expired) listed.delete(key);
      const deleted = [...page.deleted, ...expired].sort((a, b) => compareIn(range, a.key, b.key));
      done(error, { ...page, keys: [...listed], deleted });
    });
  });
}

/** Lists one page of the writes that this node discarded in conflicts. */
export function listLocalConflicts(
  admission: Admission,
  list: AdminService['conflicts'],
  ...[after, limit, done]: Parameters<AdminService['conflicts']>
): void {
  const full = admission.take(LISTED_BYTES_MAX, OPERATORS);
  if (full !== undefined) return done(new FulcrumError(refusals.overloaded(full).error), [], undefined);
  list(after, limit, (...page) => {
    admission.release(LISTED_BYTES_MAX, OPERATORS);
    done(...page);
  });
}
