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
  group,
  keyField,
  list,
  micros,
  messageCodec,
  optional,
  text,
  uint,
  versionField,
  word,
} from '../wire/field-codecs.js';
import { stateField } from '../wire/state-codec.js';

const NODES_MAX = 1_024;

const node = text(NODE_NAME_LENGTH_MAX);

const side = group<ConflictSide>({
  version: versionField,
  ballot: ballotField,
  encoding: word(['bytes', 'msgpack']),
  value: optional(bytesField),
  valueBytes: uint(),
});

type NoteMessage = ({ readonly kind: 'hint' } & StoredHint) | ({ readonly kind: 'conflict' } & Conflict);

const notes = messageCodec<NoteMessage>({
  hint: { target: node, key: keyField, ballot: ballotField, state: stateField, storedAtMs: uint() },
  conflict: {
    key: keyField,
    discarded: side,
    winner: side,
    certain: flag,
    heldBy: list(node, NODES_MAX),
    seenAt: micros,
  },
});

export const noteCodec: MetadataCodec = {
  packHint: (hint) => notes.pack({ kind: 'hint', ...hint }),
  unpackHint: (bytes) => unpacked(bytes, 'hint'),
  packConflict: (conflict) => notes.pack({ kind: 'conflict', ...conflict }),
  unpackConflict: (bytes) => unpacked(bytes, 'conflict'),
};

function unpacked<K extends NoteMessage['kind']>(bytes: Uint8Array, kind: K): Extract<NoteMessage, { kind: K }> {
  // Copy the bytes, because the store owns them and the decoded entry keeps references.
  const note = notes.unpack(bytes.slice());
  if (note.kind !== kind) throw new CodecError(`expected a stored ${kind}, found a ${note.kind}`);
  return note as Extract<NoteMessage, { kind: K }>;
}
