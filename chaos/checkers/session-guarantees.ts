/**
 * Checks read-your-writes and monotonic reads (Terry et al., "Session guarantees for weakly consistent replicated
 * data", 1994). Both apply to all operations of a session, and to the linearizable operations of a process.
 */
import {
  describe,
  groupBy,
  isAcknowledged,
  isLinearizable,
  isMutation,
  mayHaveApplied,
  type Operation,
} from './operation.js';
import { parseVersion } from '../../src/core/register/version.js';
import { verdictByKey, type Verdict } from './verdict.js';
import { ABSENT_VERSION, VersionOrder, versionSeen } from './version-order.js';

export function checkReadYourWrites(operations: readonly Operation[]): Verdict {
  const isWrite = (one: Operation): boolean => isAcknowledged(one) && one.receipt?.superseded !== true;
  const why = 'misses an earlier write of its own session';
  return checkSessions('read-your-writes', operations, isWrite, why);
}

export function checkMonotonicReads(operations: readonly Operation[]): Verdict {
  const isRead = (one: Operation): boolean => !isMutation(one);
  return checkSessions('monotonic-reads', operations, isRead, 'is older than an earlier read of its own session');
}

/** Checks that no read is older than an earlier operation in its session. `counts` selects the earlier operations. */
function checkSessions(
  checker: string,
  operations: readonly Operation[],
  counts: (earlier: Operation) => boolean,
  why: string,
): Verdict {
  return verdictByKey(checker, operations, (ofKey) => {
    const order = new VersionOrder(ofKey);
    const reads = sessionsOf(ofKey).flatMap((session) =>
      session.filter((one) => one.kind === 'get').map((read) => ({ read, session })),
    );
    const violations = reads.flatMap(({ read, session }) => {
      const earlier = session.filter((one) => one.end < read.start);
      const missed = earlier
        .filter(counts)
        .find((one) => isBehind(read, one, order, ofKey) || readsReplacedVersion(read, one, earlier));
      if (missed === undefined) return [];
      return [{ explanation: `${describe(read)} ${why}: ${describe(missed)}`, operations: [missed, read] }];
    });
    return { checked: reads.length, violations };
  });
}

/** Groups one key's successful operations by session, or by process if they are linearizable and have no session. */
function sessionsOf(ofKey: readonly Operation[]): Operation[][] {
  const answered = ofKey.filter((one) => one.outcome === 'ok' && versionSeen(one) !== undefined);
  const sessions = groupBy(answered, (one) => {
    if (one.session !== undefined) return `session ${one.session}`;
    return isLinearizable(one) ? `process ${one.process}` : undefined;
  });
  return [...sessions.values()];
}

function isBehind(read: Operation, earlier: Operation, order: VersionOrder, ofKey: readonly Operation[]): boolean {
  const [shown, known] = [versionSeen(read)!, versionSeen(earlier)!];
  if (shown === known) return false;
  if (shown !== ABSENT_VERSION)
    return (
      known !== ABSENT_VERSION &&
      order.isOlder(shown, known) &&
      (isLinearizable(earlier) || !hasLaterTimestamp(read, known, ofKey))
    );
  if (earlier.value === null || earlier.kind === 'delete') return false;
  return !ofKey.some((one) => mayHaveApplied(one) && one.start < read.end && (one.kind === 'delete' || one.ttlMs > 0));
}

/**
 * Returns whether the read's version has a later timestamp than `than`. Last-writer-wins writes are ordered by timestamp rather
 * than by real time (docs/protocol.md rules 12 and 33b). The version of an owner's write is older than its timestamp,
 * which a history has if its operation IDs begin with it.
 */
function hasLaterTimestamp({ version = '', writer }: Operation, than: string, ofKey: readonly Operation[]): boolean {
  const [one, other] = [parseVersion(version), parseVersion(than)];
  const op = writer ?? ofKey.find((operation) => isAcknowledged(operation) && operation.version === version)?.op;
  const opTime = Number(/^(\d+)@/.exec(op ?? '')?.[1] ?? 0);
  return one !== undefined && other !== undefined && Math.max(one.time, opTime) > other.time;
}

/**
 * Returns whether the read went back to a version that the session had already seen replaced. An absent result without
 * a version may come from any delete, so it does not count.
 */
function readsReplacedVersion(read: Operation, left: Operation, earlier: readonly Operation[]): boolean {
  const [shown, known] = [versionSeen(read)!, versionSeen(left)!];
  if (shown === known || shown === ABSENT_VERSION) return false;
  if (known === ABSENT_VERSION && read.value === null) return false;
  return earlier.some((one) => versionSeen(one) === shown && one.end < left.start);
}
