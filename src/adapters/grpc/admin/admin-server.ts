/** Implements the Admin service of proto/admin.proto. */
import { memoryUsage } from 'node:process';
import type { sendUnaryData, ServerUnaryCall, ServerWritableStream, UntypedHandleCall } from '@grpc/grpc-js';
import type { MemberStats, NodeStats } from '../../../core/live/node-stats.js';
import type { MemberStatus } from '../../../core/members/member-status.js';
import { isPolicy, POLICIES } from '../../../core/policy.js';
import { WATCHER_LIMIT_MESSAGE } from '../../../core/live/watchers.js';
import { formatVersion } from '../../../core/register/version.js';
import type { Conflict, ConflictSide } from '../../../core/repair/conflict-ledger.js';
import { boundProblem } from '../../../core/scan/key-range.js';
import type { AdminService, LiveSource, RecordsRequest } from '../../../ports/admin.js';
import type { Hello } from '../../../ports/pipe.js';
import { encodeRecords } from '../../disk/record-codec.js';
import type { ClusterVersions } from '../../../core/wire-version.js';
import { refusal } from '../grpc-errors.js';
import { changeMembersHandler, checkLinkHandler, type LinkCheck } from './member-server.js';
import { scrubHandler } from './scrub-server.js';

const CONFLICT_PAGE_SIZE_DEFAULT = 100;
const CONFLICT_PAGE_SIZE_MAX = 1_000;

interface ChangePolicyRequest {
  readonly policy: string;
}

interface BallotsRequest {
  readonly from: string;
}

interface ConflictsRequest {
  readonly after: string;
  readonly limit: number;
}

export interface AdminHandlerDeps {
  readonly admin: AdminService;
  /** The source of the node's per-second statistics. */
  readonly live: LiveSource;
  /** Default: the statistics of `admin`. */
  readonly stats?: () => NodeStats;
  /** Without it, the node does not implement CheckLink. */
  readonly linkProblem?: LinkCheck;
  readonly hello: () => Hello;
  readonly versions: () => ClusterVersions;
}

/** Returns the gRPC handlers of the Admin service, keyed by method name. */
export function adminHandlers({
  admin,
  live,
  stats,
  linkProblem,
  hello,
  versions,
}: AdminHandlerDeps): Record<string, UntypedHandleCall> {
  const status = (_call: ServerUnaryCall<object, object>, answer: sendUnaryData<object>): void => {
    answer(null, { ...statusMessage(hello(), stats?.() ?? admin.stats()), ...versions() });
  };
  return {
    Status: status as UntypedHandleCall,
    ChangePolicy: changePolicyHandler(admin) as UntypedHandleCall,
    Conflicts: conflictsHandler(admin) as UntypedHandleCall,
    Ballots: ballotsHandler(admin) as UntypedHandleCall,
    Records: recordsHandler(admin, hello) as UntypedHandleCall,
    ChangeMembers: changeMembersHandler(admin) as UntypedHandleCall,
    ...(linkProblem && { CheckLink: checkLinkHandler(linkProblem) as UntypedHandleCall }),
    Scrub: scrubHandler(admin) as UntypedHandleCall,
    Watch: watchHandler(live) as UntypedHandleCall,
  };
}

function changePolicyHandler(admin: AdminService) {
  return (call: ServerWritableStream<ChangePolicyRequest, object>): void => {
    const { policy } = call.request;
    if (!isPolicy(policy)) {
      const known = POLICIES.join(', ');
      call.emit(
        'error',
        refusal('INVALID_ARGUMENT', `policy must be one of ${known}, not "${policy}". Nothing was changed.`),
      );
      return;
    }
    admin.changePolicy(policy, (step) => {
      if (call.cancelled || call.destroyed) return;
      call.write(step);
      if (step.phase === 'done' || step.phase === 'refused') call.end();
    });
  };
}

function conflictsHandler(admin: AdminService) {
  return ({ request }: ServerUnaryCall<ConflictsRequest, object>, answer: sendUnaryData<object>): void => {
    const limit = request.limit === 0 ? CONFLICT_PAGE_SIZE_DEFAULT : request.limit;
    if (limit > CONFLICT_PAGE_SIZE_MAX) {
      answer(refusal('INVALID_ARGUMENT', `limit must be at most ${CONFLICT_PAGE_SIZE_MAX}, not ${limit}`));
      return;
    }
    admin.conflicts(request.after, limit, (error, conflicts, next) => {
      if (error === null) answer(null, { conflicts: conflicts.map(conflictMessage), next: next ?? '' });
      else answer(refusal('UNAVAILABLE', error.message));
    });
  };
}

function ballotsHandler(admin: AdminService) {
  return ({ request }: ServerUnaryCall<BallotsRequest, object>, answer: sendUnaryData<object>): void => {
    const problem = boundProblem('from', request.from);
    if (problem !== undefined) return answer(refusal('INVALID_ARGUMENT', problem));
    admin.ballots(request.from, (page) => {
      if (page instanceof Error) answer(refusal('UNAVAILABLE', page.message));
      else answer(null, page);
    });
  };
}

function recordsHandler(admin: AdminService, hello: () => Hello) {
  return ({ request }: ServerUnaryCall<RecordsRequest, object>, answer: sendUnaryData<object>): void => {
    if (request.ballots.length > 0 && request.ballots.length !== request.keys.length)
      return answer(refusal('INVALID_ARGUMENT', 'ballots must be empty or have one entry per key'));
    admin.records(request, (error, records, missing) => {
      if (error !== null) return answer(refusal('UNAVAILABLE', error.message));
      answer(null, { records: encodeRecords(records), clock: hello().clock, missing });
    });
  };
}

/**
 * Streams the node's live statistics. Samples need no conversion, because proto/live.proto uses the field names of
 * core/live/live-sample.ts.
 */
function watchHandler(live: LiveSource) {
  return (call: ServerWritableStream<object, object>): void => {
    const end = live.watch({
      isDrained: () => call.writableLength === 0,
      onSample: (sample) => call.write(sample),
      onEnd: (notice) => (notice === undefined ? call.end() : call.emit('error', refusal('OVERLOADED', notice))),
    });
    if (end === undefined) call.emit('error', refusal('OVERLOADED', WATCHER_LIMIT_MESSAGE));
    else call.on('cancelled', end);
  };
}

/** Builds the Status response from the subset of `stats` that the proto defines. */
function statusMessage({ cluster, process, replicas, nodes }: Hello, stats: NodeStats): object {
  const { ready, policyState, peers, repair, memberStatus, members } = stats;
  return {
    cluster,
    ...process,
    replicas,
    nodes,
    reachable: peers.filter(({ reachable }) => reachable).map(({ id }) => id),
    ready,
    policy: policyState.policy,
    policyEpoch: policyState.epoch,
    policySettled: policyState.settled,
    settlingProgress: policyState.settlingProgress,
    keys: stats.keys,
    diskBytes: stats.disk && stats.disk.storeBytes + stats.disk.walBytes,
    disk: stats.disk?.space,
    damage: stats.damage,
    scrub: stats.scrub,
    certificateExpiresAtMs: stats.certificateExpiresAtMs,
    memoryBytes: memoryUsage.rss(),
    peers,
    slowNode: stats.slowNode,
    repair,
    members: membersMessage({ ...memberStatus, reason: stats.notReadyReason ?? memberStatus.reason }, members),
  };
}

function membersMessage(memberStatus: MemberStatus, { layout, ...stats }: MemberStats): object {
  const { move, ...rest } = layout;
  return { ...memberStatus, ...rest, ...stats, next: move?.to, isSettling: move?.isSettling };
}

function conflictMessage({ key, discarded, winner, certain, heldBy, seenAt }: Conflict): object {
  return {
    key,
    discarded: conflictSideMessage(discarded),
    winner: conflictSideMessage(winner),
    certain,
    heldBy,
    seenAtMs: Math.floor(seenAt / 1_000),
  };
}

function conflictSideMessage({ version, ballot, encoding, value, valueBytes }: ConflictSide): object {
  return {
    version: formatVersion(version),
    writer: ballot.node,
    writtenAtMs: Math.floor(version.time / 1_000),
    deleted: value === null,
    value: value ?? new Uint8Array(0),
    encoding: encoding.toUpperCase(),
    valueBytes,
  };
}
