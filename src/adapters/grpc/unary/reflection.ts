/**
 * gRPC server reflection, in both of its versions. Loading it and indexing the protos takes a tenth of a node's start,
 * and most nodes are never asked: it is made when somebody asks first.
 */
import type { MethodDefinition, Server, ServerDuplexStream, ServiceDefinition, UntypedHandleCall } from '@grpc/grpc-js';
import { asIs, type FrameCall } from '../frame-stream.js';
import { CodecError } from '../../wire/codec-error.js';
import { frameRefusal } from '../grpc-errors.js';
import { PROTO_OPTIONS } from '../grpc-services.js';
import { PROTO_FILES, PROTO_FOLDER } from '../proto-files.js';

const VERSIONS = ['v1', 'v1alpha'] as const;
const METHOD = 'ServerReflectionInfo';

type Adding = Pick<Server, 'addService'>;
type Info = MethodDefinition<unknown, unknown>;

/** What the library would have added to a server. */
interface Reflection {
  readonly info: Info;
  readonly handle: (stream: Stream) => void;
}

/** The part of a gRPC stream that the reflection library uses. */
interface Stream {
  on(event: 'data' | 'end', listener: (message?: unknown) => void): void;
  write(message: unknown): void;
  end(): void;
}

export function addReflection(server: Adding): void {
  let made: Promise<ReadonlyMap<string, Reflection>> | undefined;
  for (const version of VERSIONS) {
    const path = `/grpc.reflection.${version}.ServerReflection/${METHOD}`;
    const serve = (call: FrameCall): void => {
      made ??= makeReflection();
      made.then(
        (services) => answer(call, services.get(path)!),
        (error: unknown) => call.emit('error', frameRefusal(error)),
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
    requestSerialize: asIs,
    requestDeserialize: asIs,
    responseSerialize: asIs,
    responseDeserialize: asIs,
  };
  return { [METHOD]: definition };
}

/** The reflection services by the path of their method. */
async function makeReflection(): Promise<ReadonlyMap<string, Reflection>> {
  const [{ ReflectionService }, { loadSync }] = await Promise.all([
    import('@grpc/reflection'),
    import('@grpc/proto-loader'),
  ]);
  const protos = loadSync(PROTO_FILES, { includeDirs: [PROTO_FOLDER], ...PROTO_OPTIONS });
  const services = new Map<string, Reflection>();
  const collector: Adding = {
    addService: (definition, handlers) => {
      const info = definition[METHOD] as Info;
      services.set(info.path, { info, handle: handlers[METHOD] as unknown as Reflection['handle'] });
    },
  };
  new ReflectionService(protos).addToServer(collector);
  return services;
}

/** A stream whose request could not be read is over: what else is on its way is not answered. */
function answer(call: ServerDuplexStream<Buffer, Buffer>, { info, handle }: Reflection): void {
  let isRefused = false;
  handle({
    on: (event, listener) => {
      if (event === 'end') call.on('end', () => listener());
      else
        call.on('data', (bytes: Buffer) => {
          if (isRefused) return;
          const message = parsed(info, bytes);
          isRefused = message instanceof CodecError;
          if (isRefused) call.emit('error', frameRefusal(message));
          else listener(message);
        });
    },
    write: (message) => {
      call.write(info.responseSerialize(message));
    },
    end: () => {
      call.end();
    },
  });
}

function parsed(info: Info, bytes: Buffer): unknown {
  try {
    return info.requestDeserialize(bytes);
  } catch (cause) {
    return new CodecError(cause instanceof Error ? cause.message : String(cause), { cause });
  }
}
