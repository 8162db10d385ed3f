/** A node's gRPC server: SDK streams, peer links, unary calls, administration, health checks and reflection. */
import { logVerbosity, setLogVerbosity, type Server, type UntypedHandleCall } from '@grpc/grpc-js';
import { UploadBudget } from '../../core/limits/upload-budget.js';
import type { Micros } from '../../core/register/ballot.js';
import type { MintId } from '../../core/requests/new-write.js';
import type { ChooseSlot } from '../../core/transaction/slot-choice.js';
import type { ChangeSource } from '../../ports/changes.js';
import type { NodeChaos } from '../../ports/chaos.js';
import type { Access, Identity, UserService } from '../../ports/access.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Kv } from '../../ports/kv.js';
import type { Log } from '../../ports/log.js';
import type { Tls } from '../../ports/tls.js';
import { adminHandlers, type AdminHandlerDeps } from './admin/admin-server.js';
import { inspectHandler } from './admin/inspect-server.js';
import { marksHandler } from './admin/marks-server.js';
import { userHandlers } from './admin/user-server.js';
import { RateLimitedLog } from './rate-limited-log.js';
import { chaosHandlers } from './admin/chaos-server.js';
import { createServer, keepSessionsAlive } from './server-keepalive.js';
import { ADMIN_SERVICE, CHAOS_SERVICE, KV_SERVICE, KV_SERVICE_NAME, PEER_SERVICE } from './grpc-services.js';
import type { DuplexFrameStream } from './frame-stream.js';
import { AuthGuard, UNRESTRICTED_ACCESS } from './auth-guard.js';
import { PipeServer } from './pipe-server.js';
import { Health, HEALTH_REQUEST_LIMITS, nodeServiceName } from './unary/health.js';
import { addReflection, REFLECTION_REQUEST_LIMITS } from './unary/reflection.js';
import { serverCredentialsWith } from './server-credentials.js';
import { FairScheduler } from './fair-scheduler.js';
import { UnreadReplies } from './reply-queue.js';
import { requestInterceptor } from './request-interceptor.js';
import { withDeferredParsing } from './request-parsing.js';
import { UnaryServer } from './unary/unary-server.js';
import { watchHandler } from './watch/watch-server.js';

export interface GrpcServerOptions extends AdminHandlerDeps {
  /** host:port to listen on; port 0 takes a free one. */
  readonly address: string;
  /** Enables mutual TLS, which requires a client certificate signed by the CA. Undefined for plaintext. */
  /** Returns how late the node's timers run. */
  readonly lagMs?: () => number;
  readonly tls?: Tls | undefined;
  readonly kv: Kv;
  /** Shrinks the limits on uploads and unread replies, for a small container. Default: 1. */
  readonly memoryScale?: number | undefined;
  /** Bounds the requests that are still arriving. Default: a budget for `memoryScale`. */
  readonly uploads?: UploadBudget | undefined;
  /** The node's change feed, which serves watches. */
  readonly changes: ChangeSource;
  /** Access control. If undefined, every caller has full access. */
  readonly access?: Access | undefined;
  readonly users?: UserService | undefined;
  /** The node's clock, sent to clients in every reply frame. */
  readonly now: () => Micros;
  /** Fault injection. Undefined unless the node was started with chaos enabled. */
  readonly chaos?: NodeChaos | undefined;
  /** Generates an operation ID for a unary request that has none. */
  readonly mint: MintId;
  readonly chooseSlot: ChooseSlot;
  /** Handles each gRPC stream that another node opens to this one. */
  readonly link: (call: DuplexFrameStream) => void;
  readonly clock: Clock;
  readonly log: Log;
}

export interface GrpcServer {
  /** The host:port that the server listens on, with the assigned port if port 0 was requested. */
  readonly address: string;
  /** Sets the health check status of the server and of the Kv service. */
  setServing(isServing: boolean): void;
  /** Sends the current node and cluster information to connected clients. */
  announce(): void;
  /** Closes streams whose users have lost access. */
  usersChanged(): void;
  /**
   * Closes the port and sends GOAWAY, which asks clients to move to another node. Open streams keep working, and `stop`
   * then gives the clients time to close them.
   */
  drain(): void;
  stop(): Promise<void>;
}

/** How long a stopping server waits for its SDK streams to end, and then for its other calls, in milliseconds. */
const STOP_GRACE_MS = 1_000;

/** Starts a node's gRPC server. If the address cannot be bound, rejects with an error that includes the address. */
export async function startGrpcServer(options: GrpcServerOptions): Promise<GrpcServer> {
  const server = new RunningServer(options);
  await server.listen();
  return server;
}

class RunningServer implements GrpcServer {
  readonly #options: GrpcServerOptions;
  readonly #server: Server;
  readonly #health = new Health(['', KV_SERVICE_NAME], () => {
    const { cluster, process } = this.#options.hello();
    return nodeServiceName(cluster, process.node);
  });
  readonly #pipes: PipeServer;
  readonly #guard: AuthGuard;
  #address: string;
  /** Set by `drain`. Resolves once every connection has closed. */
  #connectionsClosed: Promise<void> | undefined;

  constructor(options: GrpcServerOptions) {
    this.#options = options;
    this.#address = options.address;
    const guard = new AuthGuard(options.access ?? UNRESTRICTED_ACCESS);
    this.#guard = guard;
    const uploads = options.uploads ?? new UploadBudget(options.clock, options.memoryScale);
    const publicMethods = new Map([...HEALTH_REQUEST_LIMITS, ...REFLECTION_REQUEST_LIMITS]);
    this.#server = createServer(requestInterceptor({ guard, uploads, publicMethods }));
    const shared = {
      turns: new FairScheduler(options.clock),
      unread: new UnreadReplies(options.memoryScale),
      guard,
      uploads,
    };
    this.#pipes = new PipeServer({ ...options, ...shared, log: new RateLimitedLog(options.log, options.clock) });
    const { kv, clock, hello, mint, chooseSlot } = options;
    const unary = new UnaryServer({ kv, clock, policy: () => hello().policy, mint, chooseSlot, ...shared });
    this.#server.addService(withDeferredParsing(KV_SERVICE), {
      ...unary.handlers,
      Pipe: this.#createPipeHandler(),
      Watch: watchHandler(options.changes, guard, () => hello().process.node),
    });
    this.#server.addService(PEER_SERVICE, { Link: options.link as UntypedHandleCall });
    const handlers = { ...adminHandlers(options), ...userHandlers(options.users) };
    this.#server.addService(withDeferredParsing(ADMIN_SERVICE), {
      ...guard.forAdmins(handlers, this.#audit),
      Inspect: inspectHandler(options, guard),
      Marks: marksHandler(options.admin, guard),
    });
    this.#server.addService(withDeferredParsing(CHAOS_SERVICE), guard.forAdmins(chaosHandlers(options.chaos)));
    this.#health.addToServer(this.#server);
    addReflection(this.#server);
  }

  get address(): string {
    return this.#address;
  }

  async listen(): Promise<void> {
    const { address, tls } = this.#options;
    // grpc-js would print a bind failure to stderr in addition to passing it to the callback.
    setLogVerbosity(logVerbosity.NONE);
    const port = await new Promise<number>((resolve, reject) => {
      this.#server.bindAsync(address, serverCredentialsWith(tls), (error, bound) => {
        if (error === null) resolve(bound);
        else reject(new Error(`Cannot listen on ${address}: ${error.message}`, { cause: error }));
      });
    });
    keepSessionsAlive(this.#server);
    this.#address = `${address.slice(0, address.lastIndexOf(':'))}:${port}`;
  }

  setServing(isServing: boolean): void {
    this.#health.setServing(isServing);
  }

  announce(): void {
    this.#pipes.announce();
  }

  usersChanged(): void {
    this.#guard.usersChanged();
  }

  /** Writes an audit log line for each authorized administrative change request. */
  readonly #audit = (method: string, { name }: Identity, request: unknown): void => {
    if (method.startsWith('Change'))
      this.#options.log.info({ audit: method, by: name, request }, 'Administrative change requested');
  };

  drain(): void {
    this.setServing(false);
    this.#connectionsClosed ??= new Promise((resolve) => this.#server.tryShutdown(() => resolve()));
  }

  async stop(): Promise<void> {
    // A stream that the server ends loses its queued replies, and the requests that are still on their way.
    if (this.#connectionsClosed !== undefined) await this.#endsInTime(this.#pipes.whenEmpty());
    this.#pipes.shutDown();
    this.drain();
    if (!(await this.#endsInTime(this.#connectionsClosed!))) this.#server.forceShutdown();
  }

  async #endsInTime(work: Promise<void>): Promise<boolean> {
    let timer: Timer | undefined;
    const late = new Promise<boolean>((resolve) => {
      timer = this.#options.clock.setTimer(STOP_GRACE_MS, () => resolve(false));
    });
    return Promise.race([work.then(() => true), late]).finally(() => timer?.cancel());
  }

  #createPipeHandler(): UntypedHandleCall {
    const handle = (call: DuplexFrameStream): void => {
      this.#pipes.accept(call);
    };
    return handle as UntypedHandleCall;
  }
}
