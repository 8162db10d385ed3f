/** String commands: GET, SET, their variants, and substring operations. */
import { isUtf8 } from 'node:buffer';
import { valueProblem } from '../../../core/limits/key-value-limits.js';
import type { GetResult } from '../../../client/results.js';
import { appendBytes } from '../rules/append-bytes.js';
import { EXPIRY_UNITS, parseExpiry, type NewExpiry } from '../rules/expiry-rules.js';
import { parseInteger, parseSafeInteger } from '../rules/numbers.js';
import { parseSetOptions, DEFAULT_SET_OPTIONS, SYNTAX_ERROR, type SetOptions } from '../rules/set-options.js';
import { bytesOfValue, changeableBytes, WRONG_TYPE } from '../rules/stored-values.js';
import type { CommandArgs } from '../resp/command-args.js';
import { ErrorReply, LimitError, OK, type RespReply } from '../resp/reply.js';
import type { Edit, ExpiringValue, KnownValue } from '../store/read-modify-write.js';
import type { KeyValues } from '../store/key-transaction.js';
import type { KeyRead } from '../store/key-queues.js';
import { modifyKey, readCommand, writeCommand, type Command, type CommandCall } from './command.js';
import { multiKeyCommand, runInBatches, REPLY_BYTES_MAX, replyTooLarge, type KeyAccess } from './multi-key.js';

const EMPTY_BYTES = Buffer.alloc(0);
const ABSENT: KnownValue = { held: null, version: 'absent' };
const GET_EDIT: Edit = (held) => ({ reply: bytesOrNull(held), next: held });

type OptionsParser = (words: CommandArgs, nowMs: number) => SetOptions;

export const STRING_COMMANDS: readonly Command[] = [
  readCommand('GET', 2, 'Returns the value of a key.', () => GET_EDIT, get),
  setCommand('SET', -3, 'Sets the value of a key, with an optional condition and expiry.', 2, parseSetOptions),
  writeCommand('SETNX', 3, 'Sets a key only if it does not exist.', setnx, (call) =>
    modifyKey(call, setnx(call.words), ABSENT),
  ),
  setCommand('SETEX', 4, 'Sets a key with a TTL in seconds.', 3, withTtl('EX')),
  setCommand('PSETEX', 4, 'Sets a key with a TTL in milliseconds.', 3, withTtl('PX')),
  setCommand('GETSET', 3, 'Sets a key and returns its previous value.', 2, () => ({
    ...DEFAULT_SET_OPTIONS,
    get: true,
  })),
  writeCommand('GETDEL', 2, 'Returns a value and deletes the key.', getdel),
  writeCommand('DELIFEQ', 3, 'Deletes a key only if its value equals the argument.', delifeq),
  writeCommand('GETEX', -2, 'Returns a value and sets its expiry.', getex, (call) =>
    call.words.count === 2 ? get(call) : modifyKey(call, getex(call.words, call.session.nowMs())),
  ),
  multiKeyCommand({
    name: 'MGET',
    arity: -2,
    keys: [1, -1, 1],
    summary: 'Reads several keys.',
    editKeys: mget,
    runKeyByKey: mgetKeyByKey,
  }),
  multiKeyCommand({
    name: 'MSET',
    arity: -3,
    keys: [1, -1, 2],
    isWrite: true,
    isBlind: () => true,
    summary: 'Writes several keys.',
    editKeys: mset,
    runKeyByKey: msetKeyByKey,
  }),
  multiKeyCommand({
    name: 'MSETNX',
    arity: -3,
    keys: [1, -1, 2],
    isWrite: true,
    summary: 'Writes several keys only if none of them exists.',
    editKeys: msetnx,
  }),
  writeCommand('APPEND', 3, 'Adds to the end of a value.', append),
  readCommand('STRLEN', 2, 'Returns the length of a value in bytes.', strlen),
  readCommand('GETRANGE', 4, 'Returns a substring of a value.', getrange),
  readCommand('SUBSTR', 4, 'Alias of GETRANGE.', getrange),
  writeCommand('SETRANGE', 4, 'Overwrites part of a value.', setrange),
];

function get(call: CommandCall): RespReply | Promise<RespReply> {
  const { words, session } = call;
  const { turns, level } = session;
  const key = session.storedKey(words, 1);
  const held = turns.held(key, level);
  return held === undefined
    ? turns.read(key, level).then((result) => toGetReply(call, result))
    : toGetReply(call, held);
}

function toGetReply(call: CommandCall, result: KeyRead): RespReply {
  call.result = result;
  return result.found ? bytesOfValue(result.value) : null;
}

/** Defines a variant of SET whose value is the argument at `valueAt`. */
function setCommand(name: string, arity: number, summary: string, valueAt: number, optionsOf: OptionsParser): Command {
  const command = writeCommand(
    name,
    arity,
    summary,
    (words, nowMs) => buildSetEdit(words.bytes(valueAt), optionsOf(words, nowMs)),
    (call) => runSet(call, call.words.bytes(valueAt), optionsOf(call.words, call.session.nowMs())),
  );
  const isBlind = (words: CommandArgs): boolean => {
    try {
      return !readsValue(optionsOf(words, 0));
    } catch {
      // The error is reported when the command runs.
      return true;
    }
  };
  return { ...command, isBlind };
}

function readsValue({ condition, get: isAsked, expiry }: SetOptions): boolean {
  return condition !== undefined || isAsked || expiry === 'keep';
}

function runSet(call: CommandCall, value: Uint8Array, options: SetOptions): Promise<RespReply> {
  const { words, session } = call;
  const { condition, expiry } = options;
  if (readsValue(options))
    return modifyKey(call, buildSetEdit(value, options), condition === 'absent' ? ABSENT : undefined);
  const key = session.storedKey(words, 1);
  const ttlMs = typeof expiry === 'object' ? Math.ceil(expiry.atMs - session.nowMs()) : undefined;
  const done =
    ttlMs !== undefined && ttlMs <= 0
      ? session.turns.delete(key, session.level)
      : session.turns.put(key, { value, ttlMs }, session.level);
  return done.then(({ receipt }) => {
    call.receipt = receipt;
    return OK;
  });
}

function buildSetEdit(value: Uint8Array, { condition, get: isAsked, expiry }: SetOptions): Edit {
  checkSize(value);
  return (held) => {
    const isDone = meetsCondition(held, condition);
    const before = held === null || !isAsked ? null : bytesOfValue(held.value);
    return { reply: isAsked ? before : isDone ? OK : null, next: isDone ? withExpiry(value, expiry, held) : held };
  };
}

function meetsCondition(held: ExpiringValue | null, condition: SetOptions['condition']): boolean {
  if (condition === undefined) return true;
  if (condition === 'absent') return held === null;
  return held !== null && (condition === 'present' || Buffer.compare(condition, bytesOfValue(held.value)) === 0);
}

function withExpiry(value: unknown, expiry: NewExpiry, before: ExpiringValue | null): ExpiringValue {
  if (expiry === 'keep') return { value, expiresAtMs: before?.expiresAtMs };
  return { value, expiresAtMs: expiry === 'never' ? undefined : expiry.atMs };
}

function setnx(words: CommandArgs): Edit {
  const set = buildSetEdit(words.bytes(2), DEFAULT_SET_OPTIONS);
  return (held, nowMs) => (held === null ? { reply: 1, next: set(held, nowMs).next } : { reply: 0, next: held });
}

function withTtl(unit: 'EX' | 'PX'): OptionsParser {
  return (words, nowMs) => ({
    ...DEFAULT_SET_OPTIONS,
    expiry: parseExpiry(words.text(2), EXPIRY_UNITS.get(unit)!, nowMs, words.name(0).toLowerCase()),
  });
}

function getdel(): Edit {
  return (held) => ({ reply: bytesOrNull(held), next: null });
}

function delifeq(words: CommandArgs): Edit {
  const expected = words.bytes(2);
  return (held) => (meetsCondition(held, expected) ? { reply: 1, next: null } : { reply: 0, next: held });
}

function getex(words: CommandArgs, nowMs: number): Edit {
  if (words.count === 2) return GET_EDIT;
  const name = words.name(2);
  const unit = EXPIRY_UNITS.get(name);
  if (words.count !== (unit === undefined ? 3 : 4) || (unit === undefined && name !== 'PERSIST')) throw SYNTAX_ERROR;
  return (held) => {
    // As in Redis, the time is checked only if the key exists.
    if (held === null) return { reply: null, next: null };
    const expiry = unit === undefined ? 'never' : parseExpiry(words.text(3), unit, nowMs, 'getex');
    const isUnchanged = expiry === 'never' && held.expiresAtMs === undefined;
    return { reply: bytesOfValue(held.value), next: isUnchanged ? held : withExpiry(held.value, expiry, held) };
  };
}

function bytesOrNull(held: ExpiringValue | null): Uint8Array | null {
  return held && bytesOfValue(held.value);
}

/**
 * Converts the values of one reply, and stops at the first failure or once they are too large. A check after each batch
 * would come too late, because JSON can be thousands of times larger than the stored value.
 */
function replyConverter(): (value: unknown) => Uint8Array {
  let total = 0;
  let failure: Error | undefined;
  return (value) => {
    if (failure !== undefined) throw failure;
    try {
      const bytes = bytesOfValue(value);
      total += bytes.length;
      if (total > REPLY_BYTES_MAX) throw replyTooLarge();
      return bytes;
    } catch (error) {
      throw (failure = error as Error);
    }
  };
}

function mget(values: KeyValues, keys: readonly string[]): RespReply {
  const convert = replyConverter();
  return keys.map((key) => values.get(key) ?? null).map((held) => held && convert(held.value));
}

async function mgetKeyByKey(call: CommandCall, { keys, turns, level }: KeyAccess): Promise<RespReply> {
  const convert = replyConverter();
  const read = async (key: string): Promise<{ bytes: Uint8Array | null; receipt: GetResult['receipt'] }> => {
    const { found, value, receipt } = await turns.read(key, level);
    return { bytes: found ? convert(value) : null, receipt };
  };
  return (await runInBatches(call, keys, read, ({ bytes }) => bytes?.length ?? 0)).map(({ bytes }) => bytes);
}

/** Returns the last value that MSET or MSETNX gives each key. Throws if any argument is invalid. */
function parsePairs(keys: readonly string[], words: CommandArgs): [key: string, value: Uint8Array][] {
  if (words.count % 2 === 0)
    throw new ErrorReply(`ERR wrong number of arguments for '${words.name(0).toLowerCase()}' command`);
  const pairs = new Map(keys.map((key, index) => [key, words.bytes(2 + 2 * index)]));
  for (const value of pairs.values()) checkSize(value);
  return [...pairs];
}

function mset(values: KeyValues, keys: readonly string[], words: CommandArgs): RespReply {
  for (const [key, value] of parsePairs(keys, words)) values.set(key, { value, expiresAtMs: undefined });
  return OK;
}

async function msetKeyByKey(call: CommandCall, { keys, turns, level }: KeyAccess): Promise<RespReply> {
  const pairs = parsePairs(keys, call.words);
  await runInBatches(call, pairs, ([key, value]) => turns.put(key, { value, ttlMs: undefined }, level));
  return OK;
}

function msetnx(values: KeyValues, keys: readonly string[], words: CommandArgs): RespReply {
  if (parsePairs(keys, words).some(([key]) => values.get(key) !== null)) return 0;
  mset(values, keys, words);
  return 1;
}

function append(words: CommandArgs): Edit {
  const more = words.bytes(2);
  return (held) => {
    const bytes = appendBytes(bytesToChange(held), more);
    return { reply: bytes.length, next: withNewBytes(held, bytes) };
  };
}

function strlen(): Edit {
  return (held) => ({ reply: bytesOrNull(held)?.length ?? 0, next: held });
}

function getrange(words: CommandArgs): Edit {
  const [from, to] = [parseInteger(words.text(2)), parseInteger(words.text(3))];
  return (held) => {
    const bytes = bytesOrNull(held) ?? EMPTY_BYTES;
    const at = (index: bigint): number => (index < 0 ? Math.max(0, bytes.length + Number(index)) : Number(index));
    return { reply: from < 0 && from > to ? EMPTY_BYTES : bytes.subarray(at(from), at(to) + 1), next: held };
  };
}

function setrange(words: CommandArgs): Edit {
  const at = parseSafeInteger(words.text(2));
  const part = words.bytes(3);
  if (at < 0) throw new ErrorReply('ERR offset is out of range');
  return (held) => {
    const before = bytesToChange(held);
    if (part.length === 0) return { reply: before.length, next: held };
    const length = Math.max(before.length, at + part.length);
    checkSize({ length });
    const bytes = Buffer.alloc(length);
    bytes.set(before);
    bytes.set(part, at);
    return { reply: length, next: withNewBytes(held, bytes) };
  };
}

function bytesToChange(held: ExpiringValue | null): Uint8Array {
  if (held === null) return EMPTY_BYTES;
  const bytes = changeableBytes(held.value);
  if (bytes === undefined) throw WRONG_TYPE;
  return bytes;
}

/** Replaces a value's bytes and keeps its expiry. A string stored by the SDK stays a string if it is still UTF-8. */
function withNewBytes(held: ExpiringValue | null, bytes: Buffer): ExpiringValue {
  checkSize(bytes);
  const value = typeof held?.value === 'string' && isUtf8(bytes) ? bytes.toString() : bytes;
  return { value, expiresAtMs: held?.expiresAtMs };
}

/**
 * Rejects an oversized value before the write is sent. Commands on one key can share a write, so a later rejection
 * would fail them all.
 */
function checkSize(bytes: { readonly length: number }): void {
  const problem = valueProblem(bytes, 'bytes');
  if (problem !== undefined) throw new LimitError(`ERR ${problem}`);
}
