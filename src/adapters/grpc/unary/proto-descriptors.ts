/** Builds the descriptors that server reflection serves. */
import { loadSync, type MessageTypeDefinition, type PackageDefinition } from '@grpc/proto-loader';
import descriptor, { type IDescriptorProto, type IFileDescriptorProto } from 'protobufjs/ext/descriptor/index.js';
import { PROTO_FILES, PROTO_FOLDER } from '../proto-files.js';

const { FileDescriptorProto } = descriptor;

/** Returns one definition that has the descriptors of all files. */
export function loadDescriptors(): PackageDefinition {
  const protos = loadSync(PROTO_FILES, { includeDirs: [PROTO_FOLDER] });
  const message = protos['fulcrum.v1.GetRequest'] as MessageTypeDefinition<object, object>;
  const fileDescriptorProtos = message.fileDescriptorProtos.map((bytes) => {
    const file = FileDescriptorProto.decode(bytes) as IFileDescriptorProto;
    for (const type of file.messageType ?? []) nameMapEntries(type);
    return Buffer.from(FileDescriptorProto.encode(file).finish());
  });
  return { all: { ...message, fileDescriptorProtos } };
}

/** The entry type of the map `peerReleases` must be `PeerReleasesEntry`. protobufjs names it otherwise, which Go refuses. */
function nameMapEntries({ field = [], nestedType = [] }: IDescriptorProto): void {
  for (const nested of nestedType) {
    nameMapEntries(nested);
    if (nested.options?.mapEntry !== true) continue;
    const map = field.find(({ typeName }) => typeName === nested.name)!;
    map.typeName = nested.name = `${map.name!.replace(/^./, (letter) => letter.toUpperCase())}Entry`;
  }
}
