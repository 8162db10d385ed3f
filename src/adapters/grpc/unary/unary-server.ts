/** Serves the unary calls of proto/kv.proto, which offer the SDK's operations one request at a time. */
import type { sendUnaryData, ServerUnaryCall, UntypedHandleCall } from '@grpc/grpc-js';
import type { ChooseSlot } from '../../../core/transaction/slot-choice.js';
import { invalidArgument, messageOf } from '../../../core/errors.js';
import { defaultLevel, replicationFormOf, type Policy } from '../../../core/policy.js';
import {
  requestProblem,
  type SnapshotReply,
  type Reply,
  type Request,
  type ValueReply,
} from '../../../core/requests/request.js';
import { keyProblem } from '../../../core/limits/key-value-limits.js';
import type { KeyUse } from '../../../core/access/required-rights.js';
import type { Identity } from '../../../ports/access.js';
import type { Clock } from '../../../ports/clock.js';
import type { Caller, Kv } from '../../../ports/kv.js';
import { CLIENT_HEADER, callerOf } from '../client-identity.js';
import { CodecError } from '../../wire/codec-error.js';
import { replyBytes } from '../../wire/frame-splitting.js';
import { frameRefusal, statusOf, type CallStatus } from '../grpc-errors.js';
import type { AuthGuard } from '../auth-guard.js';
import type { UnparsedRequest } from '../request-parsing.js';
import type { FairScheduler } from '../fair-scheduler.js';
import { REPLY_DROPPED, type UnreadReplies } from '../reply-queue.js';
import {
  acceptsJson,
  toDeleteRequest,
  getReplyMessage,
  toGetRequest,
  toIncrementRequest,
  jsonReplyMessage,
  listReplyMessage,
  toListRequest,
  mutateReplyMessage,
  operationIdOf,
  toPutRequest,
  type OperationDefaults,
  type UnaryGet,
  type UnaryIncrement,
  type UnaryPut,
} from './unary-messages.js';
import { withPacedRefusals } from './paced-refusals.js';
import { executeHidingLockQueues } from './unary-lock-queues.js';
import { executeNewWrite, type MintId, type NewWriteDeps } from '../../../core/requests/new-write.js';
import { formatOperationId } from '../../../core/register/operation-id.js';
import { interpretLookupReply, toResolveLookup, type ResolveLookup, type UnaryResolve } from './unary-resolve.js';
import { scanReplyMessage, toScanRequest, type UnaryScan } from './unary-scan.js';
import { callerError, withStaleReadHint } from '../../../core/requests/refusals.js';
import {
  asReadError,
  toCommitRequest,
  keyUsesOfCommit,
  executeCommit,
  toResolveRequest,
  snapshotReplyMessage,
  toSnapshotRequest,
  type UnaryTransaction,
} from './unary-transaction.js';

/** The combined fields of all unary request messages. Each handler reads only the fields of its own request. */
type AnyMessage = UnaryGet & UnaryPut & UnaryIncrement & UnaryScan & UnaryResolve & UnaryTransaction;

type UnaryCall = ServerUnaryCall<UnparsedRequest<AnyMessage>, object>;

/**
 * Sends a unary response. Its size, `bytes`, counts against the memory limit for undelivered replies until the call
 * ends.
 */
type SendResponse = (error: CallStatus | null, message?: object, bytes?: number) => void;

type Executor<R> = (what: R, caller: Caller, answer: SendResponse) => void;

/** Lists the keys of a message that carries values. Their permissions are checked before any value is converted. */
type ListKeyUses = (message: AnyMessage) => readonly (readonly [use: KeyUse, key: string])[];

interface UnaryServerOptions {
  readonly kv: Kv;
  readonly clock: Clock;
  readonly policy: () => Policy;
  readonly mint: MintId;
  readonly chooseSlot: ChooseSlot;
  readonly turns: FairScheduler;
  readonly unread: UnreadReplies;
  readonly guard: AuthGuard;
}

export class UnaryServer {
  readonly #kv: Pick<Kv, 'execute'>;
  readonly #operationDefaults: OperationDefaults;
  readonly #newWriteDeps: Omit<NewWriteDeps, 'execute'>;
  readonly #scheduler: FairScheduler;
  readonly #unreadReplies: UnreadReplies;
  readonly #guard: AuthGuard;

  constructor({ kv, clock, policy, mint, chooseSlot, turns, unread, guard }: UnaryServerOptions) {
    this.#newWriteDeps = { mint, clock };
    this.#guard = guard;
    this.#kv = withPacedRefusals(kv, clock);
    this.#scheduler = turns;
    this.#unreadReplies = unread;
    this.#operationDefaults = {
      mint,
      chooseSlot,
      formOf: (level) => replicationFormOf(policy(), level ?? defaultLevel(policy())),
    };
  }

  get handlers(): Record<string, UntypedHandleCall> {
    return {
      Get: this.#createReadHandler(toGetRequest),
      Put: this.#createRequestHandler(
        (message) => toPutRequest(message, this.#operationDefaults),
        ({ key }) => [['put', key]],
      ),
      Delete: this.#createRequestHandler((message) => toDeleteRequest(message, this.#operationDefaults)),
      Increment: this.#createRequestHandler((message) => toIncrementRequest(message, this.#operationDefaults)),
      Scan: this.#createReadHandler(toScanRequest),
      List: this.#createRequestHandler(toListRequest),
      Resolve: this.#createResolveHandler((message) =>
        toResolveLookup(message, (key) => this.#operationDefaults.mint(key)),
      ),
      Commit: this.#createCommitHandler(),
      Snapshot: this.#createSnapshotHandler(),
      ResolveTransaction: this.#createResolveHandler((message) => ({
        request: toResolveRequest(message, this.#operationDefaults),
        isLww: false,
      })),
    };
  }

  #createRequestHandler(toRequest: (message: AnyMessage) => Request, usesOf?: ListKeyUses): UntypedHandleCall {
    return this.#createGuardedHandler(
      (message, deadline) => ({
        request: withDeadline(toRequest(message), deadline),
        isNew: message.operationId === '',
      }),
      ({ request, isNew }, caller, answer) => this.#execute(request, caller, answer, { isNew }),
      usesOf,
    );
  }

  #createReadHandler(toRequest: (message: AnyMessage) => Request): UntypedHandleCall {
    return this.#createGuardedHandler(
      (message, deadline) => ({ request: withDeadline(toRequest(message), deadline), asJson: acceptsJson(message) }),
      ({ request, asJson }, caller, answer) => this.#execute(request, caller, answer, { asJson }),
    );
  }

  #createCommitHandler(): UntypedHandleCall {
    return this.#createGuardedHandler(
      (message, deadline) => ({
        request: withDeadline(toCommitRequest(message, this.#operationDefaults), deadline),
        isNew: message.operationId === '',
      }),
      (commit, caller, answer) => {
        const execute: Kv['execute'] = (request, done) => this.#kv.execute(request, done, caller);
        executeCommit({ ...this.#newWriteDeps, execute }, commit, answer);
      },
      keyUsesOfCommit,
    );
  }

  #createSnapshotHandler(): UntypedHandleCall {
    return this.#createGuardedHandler(
      (message, deadline) => ({
        request: withDeadline(toSnapshotRequest(message, this.#operationDefaults), deadline),
        keys: message.keys,
        asJson: acceptsJson(message),
      }),
      ({ request, keys, asJson }, caller, answer) => {
        const done = (reply: Reply): void => {
          if (reply.kind === 'error') answer(statusOf(asReadError(reply), ''));
          else answerWithPage(() => snapshotReplyMessage(reply as SnapshotReply, keys, asJson), answer);
        };
        this.#kv.execute(request, done, caller);
      },
    );
  }

  #createResolveHandler(parse: (message: AnyMessage) => ResolveLookup): UntypedHandleCall {
    const toLookup = (message: AnyMessage, deadline: Date | number): ResolveLookup => {
      const { request, isLww } = parse(message);
      return { request: withDeadline(request, deadline), isLww };
    };
    return this.#createGuardedHandler(toLookup, (lookup, caller, answer) => this.#lookup(lookup, caller, answer));
  }

  #createGuardedHandler<R>(
    toWork: (message: AnyMessage, deadline: Date | number) => R,
    execute: Executor<R>,
    usesOf?: ListKeyUses,
  ): UntypedHandleCall {
    const handle = (call: UnaryCall, caller: Caller & { readonly who: Identity }, answer: SendResponse): void => {
      try {
        const message = call.request.parse();
        const denied = usesOf && this.#checkKeyPermissions(caller.who, usesOf(message));
        if (denied === undefined) execute(toWork(message, call.getDeadline()), caller, answer);
        else answer(denied);
      } catch (error) {
        answer(unaryRefusal(error));
      }
    };
    const scheduleCall = (call: UnaryCall, answer: sendUnaryData<object>): void => {
      const who = this.#guard.identify(call);
      if ('details' in who) return answer(who);
      const caller = {
        ...callerOf(call.metadata.get(CLIENT_HEADER)[0]?.toString(), call.getPeer()),
        who,
        keepsOperationIds: true,
      };
      this.#scheduler.run(caller.connection, () => {
        this.#scheduler.countCall(caller.connection);
        handle(call, caller, this.#withReplyMemoryLimit(call, caller, answer));
      });
    };
    return scheduleCall as UntypedHandleCall;
  }

  #checkKeyPermissions(who: Identity, uses: ReturnType<ListKeyUses>): CallStatus | undefined {
    for (const [use, key] of uses) {
      const problem = keyProblem(key);
      if (problem !== undefined) throw new CodecError(problem);
      const denied = this.#guard.checkKey(who, use, key);
      if (denied !== undefined) return denied;
    }
    return undefined;
  }

  #withReplyMemoryLimit(call: UnaryCall, { connection }: Caller, answer: sendUnaryData<object>): SendResponse {
    return (error, message, bytes = 0) => {
      if (bytes > 0 && !call.cancelled) {
        if (!this.#unreadReplies.hasCapacityFor(connection))
          return answer(statusOf({ kind: 'error', error: REPLY_DROPPED }, ''));
        this.#unreadReplies.count(connection, bytes);
        // grpc-js emits `cancelled` whenever a call ends, even successfully.
        call.once('cancelled', () => this.#unreadReplies.count(connection, -bytes));
      }
      answer(error, message);
    };
  }

  #execute(request: Request, caller: Caller, answer: SendResponse, { asJson = false, isNew = false }): void {
    const problem = requestProblem(request);
    if (problem !== undefined) throw new CodecError(problem);
    const absentKey =
      request.kind === 'mutate' && request.operation.mutation.expect === 'absent' ? request.key : undefined;
    const done = (reply: Reply, operationId = operationIdOf(request)): void => {
      if (reply.kind === 'error') {
        const error =
          request.kind === 'get' ? withStaleReadHint(reply.error, 'allow_stale') : callerError(reply, absentKey);
        answer(statusOf({ ...reply, error }, operationId));
      } else if (reply.kind === 'page') answerWithPage(() => scanReplyMessage(reply, asJson), answer);
      else if (asJson && reply.kind === 'value' && reply.encoding === 'msgpack' && reply.value !== null)
        answerAsJson(reply, reply.value, answer);
      else answer(null, replyMessage(reply, operationId), reply.kind === 'mutated' ? 0 : replyBytes(reply));
    };
    const execute: Kv['execute'] = (attempt, then) => executeHidingLockQueues(this.#kv, attempt, then, caller);
    if (isNew && request.kind === 'mutate' && request.idempotencyKey === null)
      executeNewWrite({ ...this.#newWriteDeps, execute }, request, (reply, operation) =>
        done(reply, formatOperationId(operation)),
      );
    else execute(request, done);
  }

  #lookup(lookup: ResolveLookup, caller: Caller, answer: SendResponse): void {
    const done = (reply: Reply): void => {
      const looked = interpretLookupReply(lookup, reply);
      if ('request' in looked) this.#lookup(looked, caller, answer);
      else if ('error' in looked) answer(statusOf(looked.error, ''));
      else answer(null, looked.message);
    };
    this.#kv.execute(lookup.request, done, caller);
  }
}

function answerAsJson(reply: ValueReply, stored: Uint8Array, answer: SendResponse): void {
  let message: { readonly value: Uint8Array };
  try {
    message = jsonReplyMessage(reply, stored);
  } catch (error) {
    return answer(conversionRefusal(error));
  }
  answer(null, message, message.value.length);
}

function answerWithPage(build: () => ReturnType<typeof scanReplyMessage>, answer: SendResponse): void {
  let page: ReturnType<typeof scanReplyMessage>;
  try {
    page = build();
  } catch (error) {
    return answer(conversionRefusal(error));
  }
  answer(null, page.message, page.bytes);
}

function conversionRefusal(error: unknown): CallStatus {
  return statusOf({ kind: 'error', error: invalidArgument(messageOf(error)).toJSON() }, '');
}

function unaryRefusal(error: unknown): CallStatus {
  if (!(error instanceof CodecError)) return frameRefusal(error);
  return statusOf({ kind: 'error', error: invalidArgument(`${error.message}. Nothing was done.`).toJSON() }, '');
}

function replyMessage(reply: Exclude<Reply, { kind: 'error' | 'page' }>, operationId: string): object {
  switch (reply.kind) {
    case 'value':
      return getReplyMessage(reply);
    case 'mutated':
      return mutateReplyMessage(reply, operationId);
    case 'keys':
      return listReplyMessage(reply);
    case 'snapshot':
      throw new Error('only a Snapshot call can be answered with a snapshot');
  }
}

/** Shortens the request's timeout to the gRPC deadline if that is earlier. */
function withDeadline<R extends Request>(request: R, deadline: Date | number): R {
  const remainingMs = Number(deadline) - Date.now();
  return remainingMs < request.timeoutMs ? { ...request, timeoutMs: Math.max(remainingMs, 1) } : request;
}
