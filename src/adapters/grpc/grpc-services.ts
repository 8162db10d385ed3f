/**
 * The services of proto/, as grpc-js wants them. Frames go through untouched: their codecs are ours.
 *
 * Made by protobufjs itself: the usual loader also describes every message for reflection, which takes every process that
 * talks to a cluster as long again as all the rest.
 */
import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import protobuf from 'protobufjs';
import { asIs } from './frame-stream.js';
import { protoSources } from './proto-files.js';

/** How messages look to the code. */
export const PROTO_OPTIONS = { longs: Number, enums: String, defaults: true } as const;

const ROOT = loadProtos();

export const KV_SERVICE_NAME = 'fulcrum.v1.Kv';
export const KV_SERVICE = withShared(withFrames(serviceOf(KV_SERVICE_NAME), 'Pipe'), 'Watch');
export const PEER_SERVICE = withFrames(serviceOf('fulcrum.v1.Peer'), 'Link');
export const ADMIN_SERVICE = serviceOf('fulcrum.v1.Admin');
export const CHAOS_SERVICE = serviceOf('fulcrum.v1.Chaos');

/** The numbers of the text fields in what this method of the Kv service is asked. */
export function textFieldsOf(method: string): ReadonlySet<number> {
  const { resolvedRequestType } = ROOT.lookupService(KV_SERVICE_NAME).methods[method]!;
  return new Set(resolvedRequestType!.fieldsArray.filter(({ type }) => type === 'string').map(({ id }) => id));
}

function loadProtos(): protobuf.Root {
  const root = new protobuf.Root();
  for (const source of protoSources()) protobuf.parse(source, root);
  root.resolveAll();
  return root;
}

function serviceOf(name: string): ServiceDefinition {
  const methods = ROOT.lookupService(name).methodsArray.map((method): [string, MethodDefinition<object, object>] => {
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
  });
  return Object.fromEntries(methods);
}

function codecOf(type: protobuf.Type) {
  return {
    serialize: (message: object) => Buffer.from(type.encode(type.fromObject(message)).finish()),
    deserialize: (bytes: Buffer): object => type.toObject(type.decode(bytes), PROTO_OPTIONS),
  };
}

function withFrames(service: ServiceDefinition, method: string): ServiceDefinition {
  const { path, requestStream, responseStream } = service[method]!;
  const definition: MethodDefinition<Buffer, Buffer> = {
    path,
    requestStream,
    responseStream,
    requestSerialize: asIs,
    requestDeserialize: asIs,
    responseSerialize: asIs,
    responseDeserialize: asIs,
  };
  return { ...service, [method]: definition };
}

/** The same message goes to many: it is encoded once. */
function withShared(service: ServiceDefinition, method: string): ServiceDefinition {
  const definition = service[method] as MethodDefinition<object, object>;
  const encoded = new WeakMap<object, Buffer>();
  const responseSerialize = (message: object): Buffer => {
    let bytes = encoded.get(message);
    if (bytes === undefined) encoded.set(message, (bytes = definition.responseSerialize(message)));
    return bytes;
  };
  return { ...service, [method]: { ...definition, responseSerialize } };
}
