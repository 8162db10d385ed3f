/**
 * gRPC server reflection (v1 and v1alpha). It loads on the first request, because it would take a tenth of startup time
 * and is rarely used.
 */
import type { MethodDefinition, Server, ServerDuplexStream, ServiceDefinition, UntypedHandleCall } from '@grpc/grpc-js';
import { mayTakeMore } from '../../../core/limits/fair-share.js';
import { passBytesThrough, type DuplexFrameStream } from '../frame-stream.js';
import { CodecError } from '../../wire/codec-error.js';
import { frameRefusal, refusal } from '../grpc-errors.js';

const METHOD = 'ServerReflectionInfo';
const PATHS = ['v1', 'v1alpha'].map((version) => `/grpc.reflection.${version}.ServerReflection/${METHOD}`);
/**
 * Size limit of a reflection request, which holds only a few names. It is low because callers are unauthenticated and
 * each reply echoes the request.
 */
const REQUEST_BYTES_MAX = 16 * 1024;
export const REFLECTION_REQUEST_LIMITS = PATHS.map((path) => [path, REQUEST_BYTES_MAX] as const);
/** The limit on open streams. If its caller reads no replies, a stream buffers dozens of messages. */
const STREAMS_MAX = 64;
const TOO_MANY_STREAMS = 'This node has too many open reflection streams. Close some, or retry later.';

type ServiceRegistry = Pick<Server, 'addService'>;
type ReflectionMethod = MethodDefinition<unknown, unknown>;

/** The method definition and handler captured from the reflection library. */
interface Reflection {
  readonly info: ReflectionMethod;
  readonly handle: (stream: Stream) => void;
}

/** The part of a gRPC stream that the reflection library uses. */
interface Stream {
  on(event: 'data' | 'end', listener: (message?: unknown) => void): void;
  write(message: unknown): void;
  end(): void;
}

export function addReflection(server: ServiceRegistry): void {
  let made: Promise<ReadonlyMap<string, Reflection>> | undefined;
  const peersByStream = new Map<DuplexFrameStream, string>();
  for (const path of PATHS) {
    const serve = (call: DuplexFrameStream): void => {
      const peer = call.getPeer();
      const held = [...peersByStream.values()].filter((other) => other === peer).length;
      if (!mayTakeMore(held, peersByStream.size, STREAMS_MAX))
        return void call.emit('error', refusal('OVERLOADED', TOO_MANY_STREAMS));
      peersByStream.set(call, peer);
      // grpc-js emits `cancelled` whenever a call ends, even successfully.
      call.once('cancelled', () => peersByStream.delete(call));
      made ??= makeReflection();
      made.then(
        (services) => serveReflectionStream(call, services.get(path)!),
        (error: unknown) => {
          // Loading can fail for lack of file descriptors, so the next request tries again.
          made = undefined;
          call.emit('error', frameRefusal(error));
        },
      );
    };
    server.addService(bytesService(path), { [METHOD]: serve as UntypedHandleCall });
  }
}

function bytesService(path: string): ServiceDefinition {
  const definition: MethodDefinition<Buffer, Buffer> = {
    path,
    requestStream: true,
    responseStream: true,
    requestSerialize: passBytesThrough,
    requestDeserialize: passBytesThrough,
    responseSerialize: passBytesThrough,
    responseDeserialize: passBytesThrough,
  };
  return { [METHOD]: definition };
}

/** Loads the reflection services, keyed by method path. */
async function makeReflection(): Promise<ReadonlyMap<string, Reflection>> {
  const [{ ReflectionService }, { loadDescriptors }] = await Promise.all([
    import('@grpc/reflection'),
    import('./proto-descriptors.js'),
  ]);
  const services = new Map<string, Reflection>();
  const collector: ServiceRegistry = {
    addService: (definition, handlers) => {
      const info = definition[METHOD] as ReflectionMethod;
      services.set(info.path, { info, handle: handlers[METHOD] as unknown as Reflection['handle'] });
    },
  };
  new ReflectionService(loadDescriptors()).addToServer(collector);
  return services;
}

/** Serves one reflection stream. A malformed request ends the stream, and later requests are ignored. */
function serveReflectionStream(call: ServerDuplexStream<Buffer, Buffer>, { info, handle }: Reflection): void {
  let isRefused = false;
  call.on('drain', () => call.resume());
  handle({
    on: (event, listener) => {
      if (event === 'end') call.on('end', () => listener());
      else
        call.on('data', (bytes: Buffer) => {
          if (isRefused) return;
          const message = parseReflectionRequest(info, bytes);
          isRefused = message instanceof CodecError;
          if (isRefused) call.emit('error', frameRefusal(message));
          else listener(message);
        });
    },
    write: (message) => {
      // Replies are far larger than requests, so a caller that does not read them must wait.
      if (!call.write(info.responseSerialize(message))) call.pause();
    },
    end: () => {
      call.end();
    },
  });
}

function parseReflectionRequest(info: ReflectionMethod, bytes: Buffer): unknown {
  try {
    return info.requestDeserialize(bytes);
  } catch (cause) {
    return new CodecError(cause instanceof Error ? cause.message : String(cause), { cause });
  }
}
