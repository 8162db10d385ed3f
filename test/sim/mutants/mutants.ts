/** All mutants: patches to the compiled code that each violate a rule of docs/protocol.md. */
import { DAMAGE_MUTANTS } from './damage-mutants.js';
import { ENABLING_MUTANTS } from './enabling-mutants.js';
import { CLAIM_MUTANTS } from './claim-mutants.js';
import { FULL_DISK_MUTANTS } from './full-disk-mutants.js';
import { ASYNC_WRITE_MUTANTS } from './async-write-mutants.js';
import { HISTORY_MUTANTS } from './history-mutants.js';
import { LOG_MUTANTS } from './log-mutants.js';
import { MEMBER_MUTANTS } from './member-mutants.js';
import { MISSED_WRITE_MUTANTS } from './missed-write-mutants.js';
import type { Mutant } from './mutant.js';
import { PATH_MUTANTS } from './path-mutants.js';
import { SCAN_MUTANTS } from './scan-mutants.js';
import { MAINTENANCE_MUTANTS } from './maintenance-mutants.js';
import { ZONE_MUTANTS } from './zone-mutants.js';
import { TRANSACTION_MUTANTS } from './transaction-mutants.js';
import { RETAINED_MUTANTS } from './retained-mutants.js';
import { TIME_MUTANTS } from './time-mutants.js';

const REPLICA_MUTANTS: readonly Mutant[] = [
  {
    name: 'promise not synced',
    file: 'node/replica/replica',
    find: 'if (entry.commit === 0 && !mayReportFloor)',
    by: "if ((entry.commit === 0 && !mayReportFloor) || reply.kind === 'promised')",
  },
  {
    name: 'accept answered before sync',
    file: 'node/replica/replica',
    find: 'if (entry.commit === 0 && !mayReportFloor)',
    by: "if ((entry.commit === 0 && !mayReportFloor) || reply.kind === 'accepted')",
  },
  {
    name: 'a record dropped from the cache before it is on disk',
    file: 'node/records/record-table',
    find: 'commit <= this.durable',
    by: 'true',
  },
  {
    name: 'repair that ignores promises',
    file: 'core/register/register',
    find: 'compareBallots(ballot, record.promised) < 0 ||',
    by: '',
  },
  {
    name: 'repair ordered by version',
    file: 'core/register/register',
    find: 'compareBallots(ballot, record.promised) < 0 || compareBallots(ballot, record.accepted) < 0 ||',
    by: '(record.state !== null && state.version.time < record.state.version.time) ||',
  },
  {
    name: 'absolute clock bound',
    file: 'core/register/register',
    find: 'if (ballot.time <= highestBallotOf(record).time + BALLOT_STEP_MAX_MICROS) return null;',
    by: '',
  },
  {
    name: 'minority counted as majority',
    file: 'core/level',
    find: 'Math.floor(replicas / 2) + 1',
    by: 'Math.max(1, Math.floor(replicas / 2))',
  },
];

const WINDOW_MUTANTS: readonly Mutant[] = [
  {
    name: 'retry as a new operation',
    file: 'core/register/mutation',
    find: 'const entry = draft.window.find(op.id);',
    by: 'const entry = undefined;',
  },
  {
    name: 'failed compare-and-set not recorded',
    file: 'core/register/mutation',
    find: 'recordInWindow(draft, op, { applied, existed, afterLww }, context);',
    by: 'if (applied) recordInWindow(draft, op, { applied, existed, afterLww }, context);',
  },
  {
    name: 'deduplication window lost on delete',
    file: 'core/register/mutation',
    find: 'draft.window = window;',
    by: "draft.window = op.mutation.kind === 'delete' ? OpWindow.EMPTY : window;",
  },
  {
    name: 'deduplication window lost on expiry',
    file: 'core/register/mutation',
    find: 'draft.value = null; draft.expiresAt = 0;',
    by: 'draft.value = null; draft.expiresAt = 0; draft.window = OpWindow.EMPTY;',
  },
  {
    name: 'deduplication window lost in an identity round',
    file: 'core/register/proposer',
    find: 'this.#state = state;',
    by: 'this.#state = operations.length === 0 ? state.with({ window: State.absent(0).window }) : state;',
  },
  {
    name: 'window evicted without raising windowFloor',
    file: 'core/register/mutation',
    find: 'draft.windowFloor = Math.max(draft.windowFloor, forgotten);',
    by: '',
  },
  {
    name: 'maxOpTime left out when adopting an LWW state',
    file: 'core/register/adopt-state',
    find: 'Math.max(state.windowFloor, maxOpTime)',
    by: 'state.windowFloor',
  },
  {
    name: 'one version for a combined batch',
    file: 'core/register/mutation',
    find: 'versionOf(context.ballot, index)',
    by: 'versionOf(context.ballot, 0)',
  },
  {
    name: 'every operation of a batch applied to the initial state',
    file: 'core/register/mutation',
    find: 'known ?? applyOne(draft, op,',
    by: 'known ?? applyOne(index === 0 ? draft : Object.assign(draft, draftOf(base, context.owner, draft.retained)), op,',
  },
];

const IDENTITY_MUTANTS: readonly Mutant[] = [
  {
    name: 'reused incarnation: ballots compared without it',
    file: 'core/register/ballot',
    find: 'if (a.incarnation !== b.incarnation) return a.incarnation < b.incarnation ? -1 : 1;',
    by: '',
  },
  {
    name: 'reused incarnation: not renewed when the clock moves backwards',
    file: 'core/register/hlc',
    find: 'this.#incarnation = this.newIncarnation();',
    by: '',
  },
  {
    name: "a node's clock beyond its bound",
    file: 'core/register/hlc',
    find: 'if (next > physical + this.bound) return undefined;',
    by: '',
  },
];

export const MUTANTS: readonly Mutant[] = [
  ...REPLICA_MUTANTS,
  ...PATH_MUTANTS,
  ...WINDOW_MUTANTS,
  ...IDENTITY_MUTANTS,
  ...MAINTENANCE_MUTANTS,
  ...MEMBER_MUTANTS,
  ...CLAIM_MUTANTS,
  ...ENABLING_MUTANTS,
  ...RETAINED_MUTANTS,
  ...HISTORY_MUTANTS,
  ...ASYNC_WRITE_MUTANTS,
  ...TIME_MUTANTS,
  ...LOG_MUTANTS,
  ...DAMAGE_MUTANTS,
  ...FULL_DISK_MUTANTS,
  ...SCAN_MUTANTS,
  ...MISSED_WRITE_MUTANTS,
  ...ZONE_MUTANTS,
  ...TRANSACTION_MUTANTS,
];
