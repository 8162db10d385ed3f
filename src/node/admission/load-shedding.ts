/**
 * Load shedding: limits the number and size of a node's in-flight requests, so that overload causes rejections and not
 * memory growth. The connections with the most in flight are rejected first.
 */
import { IN_FLIGHT_BYTES_MAX, IN_FLIGHT_REQUESTS_MAX } from '../../core/defaults.js';
import { mayTakeMore } from '../../core/limits/fair-share.js';

/** The in-flight load of one connection. */
interface ConnectionLoad {
  requests: number;
  bytes: number;
}

const NO_LOAD: Readonly<ConnectionLoad> = { requests: 0, bytes: 0 };

export class Admission {
  requests = 0;
  bytes = 0;
  readonly #loadByConnection = new Map<string, ConnectionLoad>();
  readonly #idleWaiters: (() => void)[] = [];

  constructor(
    private readonly requestsMax = IN_FLIGHT_REQUESTS_MAX,
    private readonly bytesMax = IN_FLIGHT_BYTES_MAX,
  ) {}

  /** Uses this fraction of the default limits. */
  static scaled(scale: number): Admission {
    return new Admission(Math.floor(IN_FLIGHT_REQUESTS_MAX * scale), Math.floor(IN_FLIGHT_BYTES_MAX * scale));
  }

  /** Admits a request and returns undefined, or returns the reason to reject it. Call {@link release} when it ends. */
  take(bytes: number, connection = ''): string | undefined {
    const problem = this.#rejectionReason(bytes, this.#loadByConnection.get(connection) ?? NO_LOAD);
    if (problem !== undefined) return problem;
    this.#adjustLoad(connection, 1, bytes);
    return undefined;
  }

  /** Admits a request beyond the limits. */
  force(bytes: number, connection: string): void {
    this.#adjustLoad(connection, 1, bytes);
  }

  /** Whether a request would be admitted. Reserves nothing, so use it only for requests answered synchronously. */
  hasCapacityFor(bytes: number, connection = ''): boolean {
    return this.#rejectionReason(bytes, this.#loadByConnection.get(connection) ?? NO_LOAD) === undefined;
  }

  /** Reserves more bytes for an admitted request. Returns the reason if they do not fit. */
  takeMore(bytes: number, connection = ''): string | undefined {
    const problem = this.#bytesProblem(bytes, this.#loadByConnection.get(connection) ?? NO_LOAD);
    if (problem === undefined) this.#adjustLoad(connection, 0, bytes);
    return problem;
  }

  release(bytes: number, connection = ''): void {
    this.#adjustLoad(connection, -1, -bytes);
    if (this.requests === 0) while (this.#idleWaiters.length > 0) this.#idleWaiters.pop()!();
  }

  /** Resolves when a release next leaves no request in flight. */
  nextIdle(): Promise<void> {
    return new Promise((resolve) => this.#idleWaiters.push(resolve));
  }

  #adjustLoad(connection: string, requests: number, bytes: number): void {
    let account = this.#loadByConnection.get(connection);
    if (account === undefined) this.#loadByConnection.set(connection, (account = { requests: 0, bytes: 0 }));
    account.requests += requests;
    account.bytes += bytes;
    this.requests += requests;
    this.bytes += bytes;
    if (account.requests === 0) this.#loadByConnection.delete(connection);
  }

  #rejectionReason(bytes: number, account: ConnectionLoad): string | undefined {
    if (this.requests >= this.requestsMax) return `this node already has ${this.requests} requests in flight`;
    if (!mayTakeMore(account.requests, this.requests, this.requestsMax))
      return `this connection already has ${account.requests} requests in flight`;
    return this.#bytesProblem(bytes, account);
  }

  #bytesProblem(bytes: number, account: ConnectionLoad): string | undefined {
    if (this.bytes + bytes > this.bytesMax) return `this node already has ${this.bytes} bytes in flight`;
    if (!mayTakeMore(account.bytes, this.bytes, this.bytesMax))
      return `this connection already has ${account.bytes} bytes in flight`;
    return undefined;
  }
}
