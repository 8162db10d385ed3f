/**
 * Builds grpc-js service definitions from proto/. Frames pass through as bytes for Fulcrum's own codecs.
 *
 * This uses protobufjs directly. @grpc/proto-loader also builds reflection descriptors, which doubles the load time.
 */
import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import protobuf from 'protobufjs';
import { passBytesThrough } from './frame-stream.js';
import { protoSources } from './proto-files.js';

/** Options for converting protobuf messages to JavaScript objects. */
export const PROTO_OPTIONS = { longs: Number, enums: String, defaults: true } as const;

const PROTO_ROOT = loadProtos();

export const KV_SERVICE_NAME = 'fulcrum.v1.Kv';
export const KV_SERVICE = withCachedResponses(withRawByteMessages(serviceOf(KV_SERVICE_NAME), 'Pipe'), 'Watch');
export const PEER_SERVICE = withRawByteMessages(serviceOf('fulcrum.v1.Peer'), 'Link');
export const ADMIN_SERVICE = serviceOf('fulcrum.v1.Admin');
export const CHAOS_SERVICE = serviceOf('fulcrum.v1.Chaos');

/** A message's strings and nested messages, by field number. */
export type TextFields = ReadonlyMap<number, 'string' | TextFields>;

/** Returns the request type of the method at `path`, such as `/fulcrum.v1.Kv/Get`. */
export function requestTypeOf(path: string): protobuf.Type {
  const [, service, method] = path.split('/');
  return PROTO_ROOT.lookupService(service!).methods[method!]!.resolvedRequestType!;
}

/** Locates the strings in a message. */
export function textFieldsIn({ fieldsArray }: protobuf.Type): TextFields {
  const fields = new Map<number, 'string' | TextFields>();
  for (const { id, type, resolvedType, map } of fieldsArray) {
    // A map's `type` describes its values, but the field holds an entry message.
    if (map) continue;
    if (type === 'string') fields.set(id, type);
    else if (resolvedType instanceof protobuf.Type) fields.set(id, textFieldsIn(resolvedType));
  }
  return fields;
}

function loadProtos(): protobuf.Root {
  const root = new protobuf.Root();
  for (const source of protoSources()) protobuf.parse(source, root);
  root.resolveAll();
  return root;
}

function serviceOf(name: string): ServiceDefinition {
  const methods = PROTO_ROOT.lookupService(name).methodsArray.map(
    (method): [string, MethodDefinition<object, object>] => {
      const [request, response] = [codecOf(method.resolvedRequestType!), codecOf(method.resolvedResponseType!)];
      const definition = {
        path: `/${name}/${method.name}`,
        requestStream: method.requestStream === true,
        responseStream: method.responseStream === true,
        requestSerialize: request.serialize,
        requestDeserialize: request.deserialize,
        responseSerialize: response.serialize,
        responseDeserialize: response.deserialize,
      };
      return [method.name, definition];
    },
  );
  return Object.fromEntries(methods);
}

function codecOf(type: protobuf.Type) {
  return {
    serialize: (message: object): Buffer => {
      const { buffer, byteOffset, length } = type.encode(type.fromObject(message)).finish();
      return Buffer.from(buffer, byteOffset, length);
    },
    deserialize: (bytes: Buffer): object => type.toObject(type.decode(bytes), PROTO_OPTIONS),
  };
}

function withRawByteMessages(service: ServiceDefinition, method: string): ServiceDefinition {
  const { path, requestStream, responseStream } = service[method]!;
  const definition: MethodDefinition<Buffer, Buffer> = {
    path,
    requestStream,
    responseStream,
    requestSerialize: passBytesThrough,
    requestDeserialize: passBytesThrough,
    responseSerialize: passBytesThrough,
    responseDeserialize: passBytesThrough,
  };
  return { ...service, [method]: definition };
}

/** Caches serialized responses so that a message sent to many clients is encoded once. */
function withCachedResponses(service: ServiceDefinition, method: string): ServiceDefinition {
  const definition = service[method] as MethodDefinition<object, object>;
  const encoded = new WeakMap<object, Buffer>();
  const responseSerialize = (message: object): Buffer => {
    let bytes = encoded.get(message);
    if (bytes === undefined) encoded.set(message, (bytes = definition.responseSerialize(message)));
    return bytes;
  };
  return { ...service, [method]: { ...definition, responseSerialize } };
}
