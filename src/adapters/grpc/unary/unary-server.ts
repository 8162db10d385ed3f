/** Serves the unary calls of proto/kv.proto, which offer the SDK's operations one request at a time. */
import type { sendUnaryData, ServerUnaryCall, UntypedHandleCall } from '@grpc/grpc-js';
import type { Ballot } from '../../../core/register/ballot.js';
import type { ChooseSlot } from '../../../core/transaction/slot-choice.js';
import { invalidArgument, messageOf } from '../../../core/errors.js';
import { defaultLevel, formOf, type Policy } from '../../../core/policy.js';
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
  deleteRequest,
  getReplyMessage,
  getRequest,
  incrementRequest,
  jsonReplyMessage,
  listReplyMessage,
  listRequest,
  mutateReplyMessage,
  operationIdOf,
  putRequest,
  type Minter,
  type UnaryGet,
  type UnaryIncrement,
  type UnaryPut,
} from './unary-messages.js';
import { executeHidingLockQueues } from './unary-lock-queues.js';
import { executeNewWrite } from './unary-new-write.js';
import { afterLookup, lookupOf, type ResolveLookup, type UnaryResolve } from './unary-resolve.js';
import { scanReplyMessage, scanRequest, type UnaryScan } from './unary-scan.js';
import { callerError } from '../../../core/requests/refusals.js';
import {
  asReadError,
  commitRequest,
  commitUses,
  executeCommit,
  resolveRequest,
  snapshotReplyMessage,
  snapshotRequest,
  type UnaryTransaction,
} from './unary-transaction.js';

/** The combined fields of all unary request messages. Each handler reads only the fields of its own request. */
type AnyMessage = UnaryGet & UnaryPut & UnaryIncrement & UnaryScan & UnaryResolve & UnaryTransaction;

type UnaryCall = ServerUnaryCall<UnparsedRequest<AnyMessage>, object>;

/**
 * Sends a unary response. Its size, `bytes`, counts against the memory limit for undelivered replies until the call
 * ends.
 */
type Answer = (error: CallStatus | null, message?: object, bytes?: number) => void;

type Executor<R> = (what: R, caller: Caller, answer: Answer) => void;

/** Lists the keys of a message that carries values. Their permissions are checked before any value is converted. */
type UsesOf = (message: AnyMessage) => readonly (readonly [use: KeyUse, key: string])[];

interface UnaryServerOptions {
  readonly kv: Kv;
  readonly policy: () => Policy;
  readonly mint: (key: string) => Ballot;
  readonly chooseSlot: ChooseSlot;
  readonly turns: FairScheduler;
  readonly unread: UnreadReplies;
  readonly guard: AuthGuard;
}

export class UnaryServer {
  readonly #kv: Kv;
  readonly #minter: Minter;
  readonly #turns: FairScheduler;
  readonly #unread: UnreadReplies;
  readonly #guard: AuthGuard;

  constructor({ kv, policy, mint, chooseSlot, turns, unread, guard }: UnaryServerOptions) {
    this.#guard = guard;
    this.#kv = kv;
    this.#turns = turns;
    this.#unread = unread;
    this.#minter = { mint, chooseSlot, formOf: (level) => formOf(policy(), level ?? defaultLevel(policy())) };
  }

  get handlers(): Record<string, UntypedHandleCall> {
    return {
      Get: this.#read(getRequest),
      Put: this.#handler(
        (message) => putRequest(message, this.#minter),
        ({ key }) => [['put', key]],
      ),
      Delete: this.#handler((message) => deleteRequest(message, this.#minter)),
      Increment: this.#handler((message) => incrementRequest(message, this.#minter)),
      Scan: this.#read(scanRequest),
      List: this.#handler(listRequest),
      Resolve: this.#resolve((message) => lookupOf(message, (key) => this.#minter.mint(key))),
      Commit: this.#commit(),
      Snapshot: this.#snapshot(),
      ResolveTransaction: this.#resolve((message) => ({
        request: resolveRequest(message, this.#minter),
        isLww: false,
      })),
    };
  }

  #handler(toRequest: (message: AnyMessage) => Request, usesOf?: UsesOf): UntypedHandleCall {
    return this.#handle(
      (message, deadline) => ({
        request: withDeadline(toRequest(message), deadline),
        isNew: message.operationId === '',
      }),
      ({ request, isNew }, caller, answer) => this.#execute(request, caller, answer, { isNew }),
      usesOf,
    );
  }

  #read(toRequest: (message: AnyMessage) => Request): UntypedHandleCall {
    return this.#handle(
      (message, deadline) => ({ request: withDeadline(toRequest(message), deadline), asJson: acceptsJson(message) }),
      ({ request, asJson }, caller, answer) => this.#execute(request, caller, answer, { asJson }),
    );
  }

  #commit(): UntypedHandleCall {
    return this.#handle(
      (message, deadline) => ({
        request: withDeadline(commitRequest(message, this.#minter), deadline),
        isNew: message.operationId === '',
      }),
      (commit, caller, answer) => {
        const execute: Kv['execute'] = (request, done) => this.#kv.execute(request, done, caller);
        executeCommit({ execute, mint: (key) => this.#minter.mint(key) }, commit, answer);
      },
      commitUses,
    );
  }

  #snapshot(): UntypedHandleCall {
    return this.#handle(
      (message, deadline) => ({
        request: withDeadline(snapshotRequest(message, this.#minter), deadline),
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

  #resolve(parse: (message: AnyMessage) => ResolveLookup): UntypedHandleCall {
    const toLookup = (message: AnyMessage, deadline: Date | number): ResolveLookup => {
      const { request, isLww } = parse(message);
      return { request: withDeadline(request, deadline), isLww };
    };
    return this.#handle(toLookup, (lookup, caller, answer) => this.#lookup(lookup, caller, answer));
  }

  #handle<R>(
    toWork: (message: AnyMessage, deadline: Date | number) => R,
    execute: Executor<R>,
    usesOf?: UsesOf,
  ): UntypedHandleCall {
    const handle = (call: UnaryCall, caller: Caller & { readonly who: Identity }, answer: Answer): void => {
      try {
        const message = call.request.parse();
        const denied = usesOf && this.#denial(caller.who, usesOf(message));
        if (denied === undefined) execute(toWork(message, call.getDeadline()), caller, answer);
        else answer(denied);
      } catch (error) {
        answer(unaryRefusal(error));
      }
    };
    const inTurn = (call: UnaryCall, answer: sendUnaryData<object>): void => {
      const who = this.#guard.identify(call);
      if ('details' in who) return answer(who);
      const caller = { ...callerOf(call.metadata.get(CLIENT_HEADER)[0]?.toString(), call.getPeer()), who };
      this.#turns.run(caller.connection, () => {
        this.#turns.countCall(caller.connection);
        handle(call, caller, this.#counted(call, caller, answer));
      });
    };
    return inTurn as UntypedHandleCall;
  }

  #denial(who: Identity, uses: ReturnType<UsesOf>): CallStatus | undefined {
    for (const [use, key] of uses) {
      const problem = keyProblem(key);
      if (problem !== undefined) throw new CodecError(problem);
      const denied = this.#guard.checkKey(who, use, key);
      if (denied !== undefined) return denied;
    }
    return undefined;
  }

  #counted(call: UnaryCall, { connection }: Caller, answer: sendUnaryData<object>): Answer {
    return (error, message, bytes = 0) => {
      if (bytes > 0 && !call.cancelled) {
        if (!this.#unread.hasCapacityFor(connection))
          return answer(statusOf({ kind: 'error', error: REPLY_DROPPED }, ''));
        this.#unread.count(connection, bytes);
        // grpc-js emits `cancelled` whenever a call ends, even successfully.
        call.once('cancelled', () => this.#unread.count(connection, -bytes));
      }
      answer(error, message);
    };
  }

  #execute(request: Request, caller: Caller, answer: Answer, { asJson = false, isNew = false }): void {
    const problem = requestProblem(request);
    if (problem !== undefined) throw new CodecError(problem);
    const absentKey =
      request.kind === 'mutate' && request.operation.mutation.expect === 'absent' ? request.key : undefined;
    const done = (reply: Reply, operationId = operationIdOf(request)): void => {
      if (reply.kind === 'error') answer(statusOf({ ...reply, error: callerError(reply, absentKey) }, operationId));
      else if (reply.kind === 'page') answerWithPage(() => scanReplyMessage(reply, asJson), answer);
      else if (asJson && reply.kind === 'value' && reply.encoding === 'msgpack' && reply.value !== null)
        answerAsJson(reply, reply.value, answer);
      else answer(null, replyMessage(reply, operationId), reply.kind === 'mutated' ? 0 : replyBytes(reply));
    };
    const execute: Kv['execute'] = (attempt, then) => executeHidingLockQueues(this.#kv, attempt, then, caller);
    if (isNew && request.kind === 'mutate' && request.idempotencyKey === null)
      executeNewWrite({ execute, mint: (key) => this.#minter.mint(key) }, request, done);
    else execute(request, done);
  }

  #lookup(lookup: ResolveLookup, caller: Caller, answer: Answer): void {
    const done = (reply: Reply): void => {
      const looked = afterLookup(lookup, reply);
      if ('request' in looked) this.#lookup(looked, caller, answer);
      else if ('error' in looked) answer(statusOf(looked.error, ''));
      else answer(null, looked.message);
    };
    this.#kv.execute(lookup.request, done, caller);
  }
}

function answerAsJson(reply: ValueReply, stored: Uint8Array, answer: Answer): void {
  let message: { readonly value: Uint8Array };
  try {
    message = jsonReplyMessage(reply, stored);
  } catch (error) {
    return answer(conversionRefusal(error));
  }
  answer(null, message, message.value.length);
}

function answerWithPage(build: () => ReturnType<typeof scanReplyMessage>, answer: Answer): void {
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
