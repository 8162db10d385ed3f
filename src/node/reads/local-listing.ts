/**
 * Lists this node's keys and write conflicts. Each request first reserves memory for a full page, and is rejected if
 * the node is overloaded.
 */
import { LIST_BATCH_MAX, LISTED_BYTES_MAX, LISTED_KEY_BYTES_MAX } from '../../core/defaults.js';
import { FulcrumError } from '../../core/errors.js';
import type { Micros } from '../../core/register/ballot.js';
import { NO_KEYS, publicRange, type DeletedKey, type KeyPage } from '../../core/scan/key-range.js';
import type { ListRequest, Reply } from '../../core/requests/request.js';
import type { AdminService } from '../../ports/admin.js';
import type { Done, HeaderEntry, RangePage, Store } from '../../ports/store.js';
import type { Admission } from '../admission/load-shedding.js';
import * as refusals from '../../core/requests/refusals.js';
import type { ReadContext } from './context.js';
import type { Layout } from '../../core/members/rebalance-plan.js';
import type { LocalCopy } from '../../ports/inspect.js';

/** For load shedding, all requests that list conflicts count as one connection with this name. */
const OPERATOR_CONNECTION_ID = 'operators';

interface ListDeps {
  readonly store: Store;
  readonly admission: Admission;
  readonly node: {
    /** Returns the current time for deciding whether a value has expired. */
    readonly now: () => Micros;
  };
}

/** Lists one page of this node's keys in a range. */
export function listLocalKeys(
  deps: ListDeps,
  request: ListRequest,
  connection: string,
  done: (reply: Reply) => void,
): void {
  const { store, admission, node } = deps;
  const range = publicRange(request);
  if (range === undefined) return done({ kind: 'keys', ...NO_KEYS });
  const full = admission.take(LISTED_BYTES_MAX, connection);
  if (full !== undefined) return done(refusals.overloaded(full));
  const answer: Done<KeyPage> = (error, page) => {
    admission.release(LISTED_BYTES_MAX, connection);
    done(error === null ? { kind: 'keys', ...page } : refusals.unreadable(error.message));
  };
  const limit = Math.min(Math.max(1, request.limit), LIST_BATCH_MAX);
  store.headers(range, { limit, selects: () => false, bytesMax: LISTED_BYTES_MAX }, (error, page) => {
    answer(error, keyPageOf(page, node.now()));
  });
}

/** Separates the keys that have a value from the deleted and expired ones. */
export function keyPageOf({ entries, through }: RangePage<HeaderEntry>, now: Micros): KeyPage {
  const keys: string[] = [];
  const deleted: DeletedKey[] = [];
  let bytes = 0;
  for (const [index, { key, header }] of entries.entries()) {
    if (bytes > LISTED_KEY_BYTES_MAX) return { keys, deleted, through: entries[index - 1]!.key };
    bytes += key.length;
    const { accepted, state } = header;
    if (state === null) continue;
    if (state.hasValue && !state.isExpired(now)) keys.push(key);
    else deleted.push({ key, accepted });
  }
  return { keys, deleted, through };
}

/** Lists one page of the writes that this node discarded in conflicts. */
export function listLocalConflicts(
  admission: Admission,
  list: AdminService['conflicts'],
  ...[after, limit, done]: Parameters<AdminService['conflicts']>
): void {
  const full = admission.take(LISTED_BYTES_MAX, OPERATOR_CONNECTION_ID);
  if (full !== undefined) return done(new FulcrumError(refusals.overloaded(full).error), [], undefined);
  list(after, limit, (...page) => {
    admission.release(LISTED_BYTES_MAX, OPERATOR_CONNECTION_ID);
    done(...page);
  });
}

/** Reports this node's durable record of a key, and the key's replicas. */
export function inspectLocalCopy(
  { ring, replica }: ReadContext,
  { addresses }: Layout,
  key: string,
  done: (local: LocalCopy) => void,
): void {
  const { replicas, learners } = ring.arcOf(key);
  const voters = replicas.filter((id) => ring.isMember(id));
  replica.readable(key, (record) => done({ voters, learners, addresses, record }));
}
