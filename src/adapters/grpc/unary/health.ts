/**
 * The gRPC health service. It loads on the first request, because it would take a tenth of startup time and is rarely
 * used.
 */
import { status, type MethodDefinition, type Server, type UntypedHandleCall } from '@grpc/grpc-js';
import type { HealthImplementation } from 'grpc-health-check';
import { passBytesThrough } from '../frame-stream.js';

const SERVICE = 'grpc.health.v1.Health';
const METHODS = ['Check', 'Watch', 'List'] as const;
/**
 * Size limit of a health request, which holds only a service name. It is low because callers are unauthenticated, and
 * the name is retained by watches and echoed in errors.
 */
const REQUEST_BYTES_MAX = 1_024;
export const HEALTH_REQUEST_LIMITS = METHODS.map((name) => [`/${SERVICE}/${name}`, REQUEST_BYTES_MAX] as const);

const NODE_SERVICE_PREFIX = 'fulcrum.node/';

/** Returns the service name that only this node knows. It is not listed, so a caller must know the node. */
export function nodeServiceName(cluster: string, node: string): string {
  return `${NODE_SERVICE_PREFIX}${cluster}/${node}`;
}

/** The service definition and handlers captured from the health library. Handler names are lowercase. */
interface LoadedHealth {
  readonly health: HealthImplementation;
  readonly service: Readonly<Record<string, MethodDefinition<unknown, unknown>>>;
  readonly handlers: Readonly<Record<string, (call: Call, answer?: ResponseCallback) => void>>;
}

interface Call {
  request: unknown;
  emit(event: 'error', error: object): void;
}

type ResponseCallback = (error: object | null, message?: unknown) => void;

export class Health {
  #isServing = false;
  #serviceLoading: Promise<LoadedHealth> | undefined;
  #loadedService: LoadedHealth | undefined;

  /**
   * @param services - the service names to report on; '' means the whole server
   * @param ownName - returns this node's {@link nodeServiceName}
   */
  constructor(
    private readonly services: readonly string[],
    private readonly ownName: () => string,
  ) {}

  setServing(isServing: boolean): void {
    this.#isServing = isServing;
    if (this.#loadedService !== undefined) this.#publishStatus(this.#loadedService.health);
  }

  addToServer(server: Pick<Server, 'addService'>): void {
    const definitions = METHODS.map((name) => [name, this.#definition(name)] as const);
    const handlers = METHODS.map((name) => [name, this.#handler(name)] as const);
    server.addService(Object.fromEntries(definitions), Object.fromEntries(handlers));
  }

  /** Passes requests through as bytes. The handler decodes them after the library has loaded. */
  #definition(name: string): MethodDefinition<unknown, unknown> {
    return {
      path: `/${SERVICE}/${name}`,
      requestStream: false,
      responseStream: name === 'Watch',
      requestSerialize: passBytesThrough as (value: unknown) => Buffer,
      requestDeserialize: passBytesThrough,
      responseSerialize: (message) => this.#loadedService!.service[name]!.responseSerialize(message),
      responseDeserialize: passBytesThrough,
    };
  }

  #handler(name: string): UntypedHandleCall {
    const handle = async (call: Call, answer?: ResponseCallback): Promise<void> => {
      try {
        const { service, handlers } = await (this.#serviceLoading ??= this.#loadService());
        call.request = service[name]!.requestDeserialize(call.request as Buffer);
        const asked = (call.request as { service?: string }).service ?? '';
        if (name !== 'Check' || !asked.startsWith(NODE_SERVICE_PREFIX)) handlers[name.toLowerCase()]!(call, answer);
        else if (asked !== this.ownName()) answer!(null, { status: 'SERVICE_UNKNOWN' });
        else answer!(null, { status: this.#isServing ? 'SERVING' : 'NOT_SERVING' });
      } catch (error) {
        // Loading can fail for lack of file descriptors, so the next request tries again.
        if (this.#loadedService === undefined) this.#serviceLoading = undefined;
        const why = { code: status.INTERNAL, details: String(error) };
        if (answer === undefined) call.emit('error', why);
        else answer(why);
      }
    };
    return (call: Call, answer?: ResponseCallback) => void handle(call, answer);
  }

  async #loadService(): Promise<LoadedHealth> {
    const { HealthImplementation, service } = await import('grpc-health-check');
    const health = new HealthImplementation();
    const added: LoadedHealth['handlers'][] = [];
    health.addToServer({ addService: (_: unknown, handlers: LoadedHealth['handlers']) => added.push(handlers) });
    this.#publishStatus(health);
    this.#loadedService = { health, service: service as unknown as LoadedHealth['service'], handlers: added[0]! };
    return this.#loadedService;
  }

  #publishStatus(health: HealthImplementation): void {
    for (const name of this.services) health.setStatus(name, this.#isServing ? 'SERVING' : 'NOT_SERVING');
  }
}
