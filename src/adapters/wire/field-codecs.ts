/** Field codecs for non-columnar messages, which are packed with msgpackr. Every field is validated on decoding. */
import { types } from 'node:util';
import { Packr, RESET_BUFFER_MODE } from 'msgpackr';
import {
  BALLOT_SUB_MAX,
  BALLOT_TIME_MAX,
  isIncarnation,
  isWellFormedBallot,
  NO_BALLOT,
  type Ballot,
} from '../../core/register/ballot.js';
import { keyProblem } from '../../core/limits/key-value-limits.js';
import { VERSION_INDEX_MAX, type Version } from '../../core/register/version.js';
import { CodecError } from './codec-error.js';

export interface FieldCodec<T> {
  pack(value: T): unknown;
  unpack(raw: unknown): T;
  readonly isOptionalTrailing?: true;
}

/** Maps each property of a message, except `kind`, to its field codec. */
type Fields<M> = { readonly [F in Exclude<keyof M, 'kind'>]: FieldCodec<M[F]> };
/** Maps each message kind to the codecs of its fields. */
type Schema<M extends { readonly kind: string }> = {
  readonly [K in M['kind']]: Fields<Extract<M, { readonly kind: K }>>;
};

/** A field at the end of a message or group that is omitted unless it is set. */
export function optionalTrailing<T>(field: FieldCodec<T>): FieldCodec<T | undefined> {
  return {
    pack: (value) => (value === undefined ? undefined : field.pack(value)),
    unpack: (raw) => field.unpack(raw),
    isOptionalTrailing: true,
  };
}

export const optionalTrailingFlag = optionalTrailing<true>({
  pack: identity,
  unpack: (raw) => raw === true || fail('true'),
});

type FieldList = readonly (readonly [name: string, field: FieldCodec<unknown>])[];

function withoutUnsetField(fields: FieldList, raw: unknown[]): unknown[] {
  if (raw.at(-1) === undefined && fields.at(-1)?.[1].isOptionalTrailing) raw.pop();
  return raw;
}

function isFieldCount(fields: FieldList, count: number): boolean {
  return count === fields.length || (count === fields.length - 1 && fields[count]?.[1].isOptionalTrailing === true);
}

const packr = new Packr({ useRecords: false, moreTypes: false });

/** Encodes and decodes messages as MessagePack. The unpack methods throw a CodecError for malformed input. */
export interface MessageCodec<M> {
  readonly pack: (message: M) => Uint8Array;
  readonly unpack: (bytes: Uint8Array) => M;
  /**
   * Packs several messages together, which halves the cost per message. The next call of msgpackr overwrites the
   * result.
   */
  readonly packAll: (messages: readonly M[]) => Uint8Array;
  readonly unpackAll: (bytes: Uint8Array) => M[];
}

/** Creates a codec that encodes a message as its kind's index in the schema, followed by its fields. */
export function messageCodec<M extends { readonly kind: string }>(schema: Schema<M>): MessageCodec<M> {
  const kinds = Object.entries<object>(schema).map(([kind, fields]) => ({
    kind,
    fields: Object.entries<FieldCodec<unknown>>(fields as { readonly [name: string]: FieldCodec<unknown> }),
  }));
  const indexes = new Map(kinds.map(({ kind }, index) => [kind, index]));
  const rawOf = (message: M): unknown[] => {
    const index = indexes.get(message.kind)!;
    const raw: unknown[] = [index];
    for (const [name, field] of kinds[index]!.fields) raw.push(field.pack(message[name as keyof M]));
    return withoutUnsetField(kinds[index]!.fields, raw);
  };
  const messageOf = (raw: unknown): M => {
    if (!Array.isArray(raw)) return fail('a message');
    const known = typeof raw[0] === 'number' ? kinds[raw[0]] : undefined;
    if (known === undefined) throw new CodecError('the message is of an unknown kind');
    const { kind, fields } = known;
    if (!isFieldCount(fields, raw.length - 1))
      throw new CodecError(`the "${kind}" message has the wrong number of fields: ${raw.length - 1}`);
    const message: { [field: string]: unknown } = { kind };
    for (let i = 0; i < raw.length - 1; i += 1) message[fields[i]![0]] = fields[i]![1].unpack(raw[i + 1]);
    return message as unknown as M;
  };
  return {
    pack: (message) => packr.pack(rawOf(message)),
    unpack: (bytes) => messageOf(unpackOrThrow(bytes)),
    packAll: (messages) => packr.pack(messages.map(rawOf), RESET_BUFFER_MODE),
    unpackAll: (bytes) => {
      const raw = unpackOrThrow(bytes);
      return Array.isArray(raw) ? raw.map(messageOf) : fail('a list of messages');
    },
  };
}

export const flag: FieldCodec<boolean> = {
  pack: identity,
  unpack: (raw) => (typeof raw === 'boolean' ? raw : fail('a boolean')),
};

export function uint(max = Number.MAX_SAFE_INTEGER): FieldCodec<number> {
  return {
    pack: identity,
    unpack: (raw) =>
      typeof raw === 'number' && Number.isInteger(raw) && raw >= 0 && raw <= max
        ? raw
        : fail(`an integer from 0 to ${max}`),
  };
}

export function text(lengthMax: number): FieldCodec<string> {
  return {
    pack: identity,
    unpack: (raw) =>
      typeof raw === 'string' && raw.length <= lengthMax ? raw : fail(`a string of at most ${lengthMax} characters`),
  };
}

export const keyField: FieldCodec<string> = {
  pack: identity,
  unpack: (raw) => {
    const problem = keyProblem(raw);
    if (problem !== undefined) throw new CodecError(problem);
    return raw as string;
  },
};

export const bytesField: FieldCodec<Uint8Array> = {
  pack: identity,
  unpack: (raw) => (types.isUint8Array(raw) ? raw : fail('bytes')),
};

/** Returns a codec for a field that must be one of the given strings. */
export function enumField<W extends string>(words: readonly W[]): FieldCodec<W> {
  return { pack: identity, unpack: (raw) => words.find((known) => known === raw) ?? fail(words.join(' or ')) };
}

export function list<T>(item: FieldCodec<T>, lengthMax: number): FieldCodec<readonly T[]> {
  return {
    pack: (values) => values.map((value) => item.pack(value)),
    unpack: (raw) =>
      Array.isArray(raw) && raw.length <= lengthMax
        ? (raw as unknown[]).map((value) => item.unpack(value))
        : fail(`a list of at most ${lengthMax} items`),
  };
}

/** Wraps a field codec so that it also accepts null. */
export function nullable<T>(field: FieldCodec<T>): FieldCodec<T | null> {
  return {
    pack: (value) => (value === null ? null : field.pack(value)),
    unpack: (raw) => (raw === null ? null : field.unpack(raw)),
  };
}

/** A field that may be undefined, which is encoded as null. */
export function orUndefined<T>(field: FieldCodec<T>): FieldCodec<T | undefined> {
  return {
    pack: (value) => (value === undefined ? null : field.pack(value)),
    unpack: (raw) => (raw === null ? undefined : field.unpack(raw)),
  };
}

/** An object field, encoded as an array of its values. */
export function objectField<T extends object>(fields: { readonly [F in keyof T]: FieldCodec<T[F]> }): FieldCodec<T> {
  const entries = Object.entries<FieldCodec<unknown>>(fields);
  return {
    pack: (value) =>
      withoutUnsetField(
        entries,
        entries.map(([name, field]) => field.pack(value[name as keyof T])),
      ),
    unpack: (raw) => {
      if (!Array.isArray(raw) || !isFieldCount(entries, raw.length)) return fail(`a list of ${entries.length} items`);
      const value: { [name: string]: unknown } = {};
      for (let i = 0; i < raw.length; i += 1) value[entries[i]![0]] = entries[i]![1].unpack(raw[i]);
      return value as T;
    },
  };
}

export const microsField = uint(BALLOT_TIME_MAX);

/** The codec for a Paxos ballot. It also accepts the empty ballot, NO_BALLOT. */
export const ballotField: FieldCodec<Ballot> = {
  pack: ({ time, node, incarnation, sub }) => [time, node, incarnation, sub],
  unpack: (raw) => {
    if (!Array.isArray(raw) || raw.length !== 4) return fail('a ballot');
    const [time, node, incarnation, sub] = raw as [number, string, string, number];
    const ballot = { time, node, incarnation, sub };
    if (time === 0 && node === '') return NO_BALLOT;
    return isWellFormedBallot(ballot) ? ballot : fail('a ballot');
  },
};

export const incarnationField: FieldCodec<string> = {
  pack: identity,
  unpack: (raw) => (isIncarnation(raw) ? raw : fail('an ID of 16 hexadecimal digits')),
};

/** The codec for a value's version. It also accepts an empty `incarnation` (the writer's process ID). */
export const versionField = objectField<Version>({
  time: microsField,
  incarnation: { pack: identity, unpack: (raw) => (raw === '' ? raw : incarnationField.unpack(raw)) },
  sub: uint(BALLOT_SUB_MAX),
  index: uint(VERSION_INDEX_MAX),
});

function identity(value: unknown): unknown {
  return value;
}

function unpackOrThrow(bytes: Uint8Array): unknown {
  try {
    return packr.unpack(bytes);
  } catch (cause) {
    throw new CodecError('the message is not valid MessagePack', { cause });
  }
}

function fail(expected: string): never {
  throw new CodecError(`invalid message field: expected ${expected}`);
}
