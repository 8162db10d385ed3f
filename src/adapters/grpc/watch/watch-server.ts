/** Serves the Watch call of proto/kv.proto, which streams changes to the keys that the caller may read. */
import type { ServerWritableStream, UntypedHandleCall } from '@grpc/grpc-js';
import { KEY_WATCHERS_MAX } from '../../../core/defaults.js';
import { ALL_RIGHTS, readableParts, type Grants } from '../../../core/permissions.js';
import { rangeProblem } from '../../../core/scan/key-range.js';
import type { ChangedRange, ChangePage, ChangeSource, Following } from '../../../ports/changes.js';
import { refusal, type CallStatus } from '../grpc-errors.js';
import { NO_LONGER_USER, type AuthGuard } from '../auth-guard.js';

interface KeyWatchMessage extends ChangedRange {
  /** ID of the node's change log from which to resume the watch. Empty to receive only new changes. */
  readonly log: string;
  readonly position: number;
}

type WatchCall = ServerWritableStream<KeyWatchMessage | { readonly malformed: string }, ChangePage>;

const TOO_MANY_WATCHERS = `This node has reached its limit of ${KEY_WATCHERS_MAX} watchers. Use another node, or retry later`;
const USERS_NOT_LOADED = 'This node has not loaded the list of users yet. Retry shortly';
const FORBIDDEN = 'This user may not read any key in the watched range. Grant read access, or watch another range';

/** Creates the Watch handler. A change to the user's permissions ends the stream so that the client resubscribes. */
export function watchHandler(changes: ChangeSource, guard: AuthGuard): UntypedHandleCall {
  let watchers = 0;
  const handle = (call: WatchCall): void => {
    const who = guard.identify(call);
    const why = 'details' in who ? who : problemOf(call.request, watchers);
    if (why !== undefined || 'details' in who) return void call.emit('error', why);
    const { grants } = who;
    if (grants === undefined) return void call.emit('error', refusal('UNAVAILABLE', USERS_NOT_LOADED));
    if (isForbidden(call.request as KeyWatchMessage, grants))
      return void call.emit('error', refusal('PERMISSION_DENIED', FORBIDDEN));
    const following = follow(call, changes, grants);
    const end = (status: CallStatus): void => {
      following.stop();
      call.emit('error', status);
    };
    guard.watch(call, () => {
      if (who.grants === undefined) end(refusal('UNAUTHENTICATED', NO_LONGER_USER));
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

function problemOf(request: WatchCall['request'], watchers: number): CallStatus | undefined {
  if ('malformed' in request) return refusal('INVALID_ARGUMENT', request.malformed);
  const problem = rangeProblem({ ...request, reverse: false });
  if (problem !== undefined) return refusal('INVALID_ARGUMENT', problem);
  return watchers >= KEY_WATCHERS_MAX ? refusal('OVERLOADED', TOO_MANY_WATCHERS) : undefined;
}

function isForbidden({ from, to }: ChangedRange, grants: Grants): boolean {
  const range = { from, to, reverse: false };
  return readableParts(grants, range).length === 0 && readableParts(ALL_RIGHTS, range).length > 0;
}

function follow(call: WatchCall, changes: ChangeSource, grants: Grants): Following {
  const { from, to, log, position } = call.request as KeyWatchMessage;
  const following = changes.follow({
    ranges: readableParts(grants, { from, to, reverse: false }),
    since: log === '' ? undefined : { log, position },
    take: (page) => call.write(page),
    end: (reason) => void call.emit('error', refusal('UNAVAILABLE', reason)),
  });
  call.on('drain', () => following.resume());
  return following;
}
