import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { credentials, makeGenericClientConstructor, status, type ServiceDefinition } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import test, { type ExecutionContext } from 'ava';
import descriptor from 'protobufjs/ext/descriptor/index.js';
import { startCluster } from '../../../../cluster/index.js';
import { ending, RawClient, startWire } from '../../transport-harness.js';

const PROTOS = join(dirname(createRequire(import.meta.url).resolve('@grpc/reflection')), '../proto/grpc/reflection');

/** The gRPC reflection request that lists all services (`list_services: ""`). */
const WELL_FORMED = Buffer.from([0x3a, 0x00]);

interface Listed {
  readonly listServicesResponse: { readonly service: readonly { readonly name: string }[] };
}

/** Sends a reflection request on a new stream. A Buffer is sent raw and followed by further requests. */
async function ask(t: ExecutionContext, version: string, request: object | Buffer): Promise<unknown> {
  const { server } = await startWire();
  t.teardown(() => server.stop());
  return askAt(t, server.address, version, request);
}

async function askAt(
  t: ExecutionContext,
  address: string,
  version: string,
  request: object | Buffer,
): Promise<unknown> {
  const name = `grpc.reflection.${version}.ServerReflection`;
  const definition = loadSync(join(PROTOS, version, 'reflection.proto'))[name] as ServiceDefinition;
  const info = { ...definition['ServerReflectionInfo']! };
  if (Buffer.isBuffer(request)) info.requestSerialize = (sent: unknown) => sent as Buffer;
  const Client = makeGenericClientConstructor({ info }, name);
  const client = new Client(address, credentials.createInsecure());
  t.teardown(() => client.close());
  return new Promise((resolve, reject) => {
    const stream = (client['info'] as unknown as () => NodeJS.ReadWriteStream).call(client);
    stream.on('error', reject);
    stream.on('data', resolve);
    const writer = stream as unknown as { write(message: object): void };
    writer.write(request);
    if (Buffer.isBuffer(request)) for (const also of [WELL_FORMED, request, WELL_FORMED]) writer.write(also);
  });
}

for (const version of ['v1', 'v1alpha']) {
  test(`reflection ${version} lists the services of the node`, async (t) => {
    const { service } = ((await ask(t, version, { listServices: '' })) as Listed).listServicesResponse;
    const own = ['fulcrum.v1.Admin', 'fulcrum.v1.Chaos', 'fulcrum.v1.Kv', 'fulcrum.v1.Peer'];
    t.deepEqual(service.map(({ name }) => name).sort(), own);
  });

  test(`a malformed request to reflection ${version} is refused with a reason`, async (t) => {
    await t.throwsAsync(ask(t, version, Buffer.from([0x0a, 0xff])), {
      code: status.INVALID_ARGUMENT,
      message: /Malformed/,
    });
  });
}

test('map entries have the names that the protobuf specification requires', async (t) => {
  const reply = (await ask(t, 'v1', { fileContainingSymbol: 'fulcrum.v1.Kv' })) as {
    fileDescriptorResponse: { fileDescriptorProto: Buffer[] };
  };
  const { messageType = [] } = descriptor.FileDescriptorProto.decode(
    reply.fileDescriptorResponse.fileDescriptorProto[0]!,
  ) as descriptor.IFileDescriptorProto;
  const maps = messageType.flatMap(({ field = [], nestedType = [] }) =>
    nestedType
      .filter(({ options }) => options?.mapEntry)
      .map(({ name }) => [field.find(({ typeName }) => typeName === name)!.name!, name!] as const),
  );
  t.is(new Map(maps).get('peerReleases'), 'PeerReleasesEntry');
  for (const [field, entry] of maps) t.is(entry.toLowerCase(), `${field.toLowerCase()}entry`);
});

test('an oversized reflection request is refused, instead of being echoed', async (t) => {
  await t.throwsAsync(ask(t, 'v1', { host: 'h'.repeat(20_000), listServices: '' }), {
    code: status.RESOURCE_EXHAUSTED,
  });
});

test('reflection answers every request of a caller that sends faster than it reads', async (t) => {
  const { server } = await startWire();
  const raw = new RawClient(server.address);
  t.teardown(() => server.stop());
  t.teardown(() => raw.close());
  const call = raw.stream('/grpc.reflection.v1.ServerReflection/ServerReflectionInfo');
  const fileContainingKv = Buffer.from('\x22\x0dfulcrum.v1.Kv', 'latin1');
  for (let sent = 0; sent < 200; sent += 1) call.write(fileContainingKv);
  call.end();
  let replies = 0;
  const read = new Promise((resolve) => call.on('data', () => (replies += 1)).on('end', resolve));
  t.is((await ending(call)).code, status.OK);
  await read;
  t.is(replies, 200);
});

test('reflection works in a node process, with and without the V8 code cache', async (t) => {
  for (const _ of ['first start', 'cached start']) {
    const cluster = await startCluster({ nodes: 1 });
    t.teardown(() => cluster.stop());
    const { listServicesResponse } = (await askAt(t, cluster.nodes[0]!.address, 'v1', { listServices: '' })) as Listed;
    t.true(listServicesResponse.service.some(({ name }) => name === 'fulcrum.v1.Kv'));
    await cluster.stop();
  }
});
