/**
 * Lists keys for a backup, each with the ballot that all its replicas hold (docs/protocol.md rule 22e). Reads no value.
 */
import { LIST_BATCH_MAX } from '../../core/defaults.js';
import { FulcrumError } from '../../core/errors.js';
import { isConsensus } from '../../core/policy.js';
import { isIdempotencyRecordKey } from '../../core/idempotency/idempotency-record.js';
import { ballotText } from '../../core/register/ballot-text.js';
import { IDEMPOTENCY_RECORDS, listableRange } from '../../core/scan/key-range.js';
import type { MergedRow } from '../../core/scan/range-merge.js';
import { BALLOTS_GRACE_MS, type BallotPage } from '../../ports/admin.js';
import type { ScanContext } from './context.js';
import type { PageCallDeps } from './page-call.js';
import { RangeReader, type RangeReaderDeps } from './range-reader.js';

/**
 * Limits the total length of a page's keys, because long keys from many nodes could otherwise exceed the message size
 * limit. A character takes up to three bytes.
 */
const KEY_CHARACTERS_MAX = 1024 * 1024;
/** The time for a majority to reply. */
const TIMEOUT_MS = 4_000;

export function listBallots(deps: PageCallDeps, from: string, done: (page: BallotPage | Error) => void): void {
  const range = listableRange({
    from,
    to: isIdempotencyRecordKey(from) ? IDEMPOTENCY_RECORDS.to : '',
    reverse: false,
  })!;
  readerOfAllReplicas(deps, BALLOTS_GRACE_MS).read(range, LIST_BATCH_MAX, (read) => {
    if ('error' in read) return done(new FulcrumError(read.error));
    const commitsExpiry = isConsensus(deps.policy(), 'QUORUM');
    const page = {
      keys: [] as string[],
      ballots: [] as string[],
      deletedKeys: [] as string[],
      deletedBallots: [] as string[],
      missing: read.missing,
      clock: deps.context.links.now(),
      listsIdempotencyRecords: read.listsIdempotencyRecords,
    };
    let characters = 0;
    for (const merged of read.rows) {
      const { row, status } = merged;
      if (status === 'deleted' || (status === 'expired' && !commitsExpiry)) {
        page.deletedKeys.push(row.key);
        page.deletedBallots.push(ballotText(row.accepted));
      } else {
        page.keys.push(row.key);
        page.ballots.push(isAgreed(deps.context, merged) ? ballotText(row.accepted) : '');
      }
      if ((characters += row.key.length) > KEY_CHARACTERS_MAX) return done({ ...page, through: row.key });
    }
    done({ ...page, through: read.through ?? '' });
  });
}

/** @param graceMs - how long to wait for the remaining replicas once a majority has replied */
export function readerOfAllReplicas(deps: RangeReaderDeps, graceMs: number): RangeReader {
  return new RangeReader(deps, {
    level: 'QUORUM',
    asksAll: true,
    skipsDeleted: false,
    withValues: false,
    graceMs,
    deadlineMs: deps.context.clock.monotonicMs() + TIMEOUT_MS + graceMs,
  });
}

/** Whether every replica holds the same live value, except for a minority that is known to be down. */
export function isAgreed({ ring, links }: ScanContext, { status, replicas, holding }: MergedRow): boolean {
  return (
    status === 'live' &&
    replicas.every((node, at) => (holding & (1 << at)) !== 0 || (ring.nodes.includes(node) && !links.reachable(node)))
  );
}
