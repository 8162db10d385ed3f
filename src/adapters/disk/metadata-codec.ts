/** The disk encoding of hinted handoff entries and recorded write conflicts. */
import { NODE_NAME_LENGTH_MAX } from '../../core/register/ballot.js';
import type { Conflict, ConflictSide } from '../../core/repair/conflict-ledger.js';
import type { StoredHint } from '../../core/repair/hints.js';
import type { MetadataCodec } from '../../ports/codecs.js';
import { CodecError } from '../wire/codec-error.js';
import {
  ballotField,
  bytesField,
  flag,
  objectField,
  keyField,
  list,
  microsField,
  messageCodec,
  nullable,
  text,
  uint,
  versionField,
  enumField,
} from '../wire/field-codecs.js';
import { stateField } from '../wire/state-codec.js';

const NODES_MAX = 1_024;

const nodeNameField = text(NODE_NAME_LENGTH_MAX);

const conflictSideField = objectField<ConflictSide>({
  version: versionField,
  ballot: ballotField,
  encoding: enumField(['bytes', 'msgpack']),
  value: nullable(bytesField),
  valueBytes: uint(),
});

type MetadataMessage = ({ readonly kind: 'hint' } & StoredHint) | ({ readonly kind: 'conflict' } & Conflict);

const codec = messageCodec<MetadataMessage>({
  hint: { target: nodeNameField, key: keyField, ballot: ballotField, state: stateField, storedAtMs: uint() },
  conflict: {
    key: keyField,
    discarded: conflictSideField,
    winner: conflictSideField,
    certain: flag,
    heldBy: list(nodeNameField, NODES_MAX),
    seenAt: microsField,
  },
});

export const metadataCodec: MetadataCodec = {
  packHint: (hint) => codec.pack({ kind: 'hint', ...hint }),
  unpackHint: (bytes) => unpackMetadata(bytes, 'hint'),
  packConflict: (conflict) => codec.pack({ kind: 'conflict', ...conflict }),
  unpackConflict: (bytes) => unpackMetadata(bytes, 'conflict'),
};

function unpackMetadata<K extends MetadataMessage['kind']>(
  bytes: Uint8Array,
  kind: K,
): Extract<MetadataMessage, { kind: K }> {
  // Copy the bytes, because the store owns them and the decoded entry keeps references.
  const entry = codec.unpack(bytes.slice());
  if (entry.kind !== kind) throw new CodecError(`expected a stored ${kind}, found a ${entry.kind}`);
  return entry as Extract<MetadataMessage, { kind: K }>;
}
