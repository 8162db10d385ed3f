/** Serves the Watch call of proto/kv.proto, which streams changes to the keys that the caller may read. */
import type { ServerWritableStream, UntypedHandleCall } from '@grpc/grpc-js';
import { KEY_WATCHERS_MAX } from '../../../core/defaults.js';
import { ALL_RIGHTS, readableSubranges, type Grants } from '../../../core/access/permissions.js';
import { rangeProblem } from '../../../core/scan/key-range.js';
import type { ChangedRange, ChangePage, ChangeSource, ChangeSubscription } from '../../../ports/changes.js';
import { refusal, type CallStatus } from '../grpc-errors.js';
import { ACCESS_REVOKED_MESSAGE, type AuthGuard } from '../auth-guard.js';
import { parseRequest } from '../request-parsing.js';
import { isLogOf } from '../../../core/watch/gap-detection.js';
import { WIRE_VERSION_HEADER } from '../frame-stream.js';

interface KeyWatchMessage extends ChangedRange {
  /** ID of the node's change log from which to resume the watch. Empty to receive only new changes. */
  readonly log: string;
  readonly position: number;
}

type WatchCall = ServerWritableStream<KeyWatchMessage, ChangePage>;

const TOO_MANY_WATCHERS = `This node has reached its limit of ${KEY_WATCHERS_MAX} watchers. Use another node, or retry later`;
const USERS_NOT_LOADED = 'This node has not loaded the list of users yet. Retry shortly';
const FORBIDDEN = 'This user may not read any key in the watched range. Grant read access, or watch another range';

/** Creates the Watch handler. A change to the user's permissions ends the stream so that the client resubscribes. */
export function watchHandler(changes: ChangeSource, guard: AuthGuard, self: () => string): UntypedHandleCall {
  let watchers = 0;
  const handle = (call: WatchCall): void => {
    const who = guard.identify(call);
    const why =
      'details' in who
        ? who
        : (parseRequest(call) ?? validateWatchRequest(call.request, watchers) ?? resumeProblem(call, self));
    if (why !== undefined || 'details' in who) return void call.emit('error', why);
    const { grants } = who;
    if (grants === undefined) return void call.emit('error', refusal('UNAVAILABLE', USERS_NOT_LOADED));
    if (isForbidden(call.request, grants)) return void call.emit('error', refusal('PERMISSION_DENIED', FORBIDDEN));
    const following = streamChanges(call, changes, grants);
    const end = (status: CallStatus): void => {
      following.stop();
      call.emit('error', status);
    };
    guard.watch(call, () => {
      if (who.grants === undefined) end(refusal('UNAUTHENTICATED', ACCESS_REVOKED_MESSAGE));
      else if (who.grants !== grants)
        end(refusal('UNAVAILABLE', "this user's permissions have changed: reopen the watch"));
    });
    watchers += 1;
    call.once('close', () => {
      watchers -= 1;
      following.stop();
    });
    call.on('cancelled', () => following.stop());
  };
  return handle as UntypedHandleCall;
}

function validateWatchRequest(request: KeyWatchMessage, watchers: number): CallStatus | undefined {
  const problem = rangeProblem({ ...request, reverse: false });
  if (problem !== undefined) return refusal('INVALID_ARGUMENT', problem);
  return watchers >= KEY_WATCHERS_MAX ? refusal('OVERLOADED', TOO_MANY_WATCHERS) : undefined;
}

/**
 * Refuses a position in another node's log, which would skip changes. An SDK that sends its wire version is exempt: it
 * learns from the first message which node is behind an address.
 */
function resumeProblem({ request: since, metadata }: WatchCall, self: () => string): CallStatus | undefined {
  if (since.log === '' || metadata.get(WIRE_VERSION_HEADER).length > 0 || isLogOf(since, self())) return undefined;
  return refusal(
    'NOT_FOUND',
    `Node ${self()} does not have the change log ${JSON.stringify(since.log.slice(0, 100))}, so the watch would skip changes. ` +
      "Watch covers one node: resume on the node that sent the position, or use the gateway's event stream to watch the whole cluster",
  );
}

function isForbidden({ from, to }: ChangedRange, grants: Grants): boolean {
  const range = { from, to, reverse: false };
  return readableSubranges(grants, range).length === 0 && readableSubranges(ALL_RIGHTS, range).length > 0;
}

function streamChanges(call: WatchCall, changes: ChangeSource, grants: Grants): ChangeSubscription {
  const { from, to, log, position } = call.request;
  const following = changes.follow({
    ranges: readableSubranges(grants, { from, to, reverse: false }),
    since: log === '' ? undefined : { log, position },
    take: (page) => call.write(page),
    end: (reason) => void call.emit('error', refusal('UNAVAILABLE', reason)),
  });
  call.on('drain', () => following.resume());
  return following;
}
