/** String commands: GET, SET, their variants, and substring operations. */
import { isUtf8 } from 'node:buffer';
import { valueProblem } from '../../../core/limits.js';
import type { GetResult } from '../../../client/results.js';
import { EXPIRY_UNITS, parseExpiry, type NewExpiry } from '../rules/expiry-rules.js';
import { keyIn } from '../rules/key-names.js';
import { parseSafeInteger } from '../rules/numbers.js';
import { parseSetOptions, SYNTAX, type SetOptions } from '../rules/set-options.js';
import { bytesOfValue, changeableBytes, WRONG_TYPE } from '../rules/stored-values.js';
import { ErrorReply, OK, type RespReply } from '../resp/reply.js';
import type { Edit, ExpiringValue, KnownValue } from '../store/read-modify-write.js';
import type { KeyRead } from '../store/key-queues.js';
import { readCommand, recordReceipt, writeCommand, type Command, type CommandCall } from './command.js';
import { forEach } from './multi-key.js';

const NO_VALUE = Buffer.alloc(0);
const ABSENT: KnownValue = { held: null, version: 'absent' };

export const STRINGS: readonly Command[] = [
  readCommand('GET', 2, 'Returns the value of a key.', get),
  writeCommand('SET', -3, 'Sets the value of a key, with an optional condition and expiry.', set),
  writeCommand('SETNX', 3, 'Sets a key only if it does not exist.', setnx),
  writeCommand('SETEX', 4, 'Sets a key with a TTL in seconds.', (call) => setFor(call, 'EX')),
  writeCommand('PSETEX', 4, 'Sets a key with a TTL in milliseconds.', (call) => setFor(call, 'PX')),
  writeCommand('GETSET', 3, 'Sets a key and returns its previous value.', getset),
  writeCommand('GETDEL', 2, 'Returns a value and deletes the key.', getdel),
  writeCommand('DELIFEQ', 3, 'Deletes a key only if its value equals the argument.', delifeq),
  writeCommand('GETEX', -2, 'Returns a value and sets its expiry.', getex),
  { name: 'MGET', arity: -2, keys: [1, -1, 1], summary: 'Reads several keys, not atomically.', run: mget },
  {
    name: 'MSET',
    arity: -3,
    keys: [1, -1, 2],
    isWrite: true,
    summary: 'Writes several keys, not atomically.',
    run: mset,
  },
  writeCommand('APPEND', 3, 'Adds to the end of a value.', append),
  readCommand('STRLEN', 2, 'Returns the length of a value in bytes.', strlen),
  readCommand('GETRANGE', 4, 'Returns a substring of a value.', getrange),
  readCommand('SUBSTR', 4, 'Alias of GETRANGE.', getrange),
  writeCommand('SETRANGE', 4, 'Overwrites part of a value.', setrange),
];

/** Applies an atomic read-modify-write to the command's first key. */
export async function change(call: CommandCall, how: Edit, guess?: KnownValue): Promise<RespReply> {
  const { words, session } = call;
  return recordReceipt(call, await session.turns.change(keyIn(words, 1), how, session.level, guess)).reply;
}

export function readValue({ words, session }: CommandCall): Promise<GetResult> {
  return session.turns.read(keyIn(words, 1), session.level);
}

function get(call: CommandCall): RespReply | Promise<RespReply> {
  const { words, session } = call;
  const { turns, level } = session;
  const key = keyIn(words, 1);
  const held = turns.held(key, level);
  return held === undefined ? turns.read(key, level).then((result) => given(call, result)) : given(call, held);
}

function given(call: CommandCall, result: KeyRead): RespReply {
  call.result = result;
  return result.found ? bytesOfValue(result.value) : null;
}

function set(call: CommandCall): Promise<RespReply> {
  const { words, endpoint } = call;
  return store(call, words.bytes(2), parseSetOptions(words, endpoint.nowMs()));
}

function store(call: CommandCall, value: Uint8Array, options: SetOptions): Promise<RespReply> {
  const { words, session, endpoint } = call;
  const { condition, get: isAsked, expiry } = options;
  if (condition !== undefined || isAsked || expiry === 'keep') {
    checkSize(value);
    return change(call, replacing(value, options), condition === 'absent' ? ABSENT : undefined);
  }
  const key = keyIn(words, 1);
  const ttlMs = expiry === 'never' ? undefined : Math.ceil(expiry.atMs - endpoint.nowMs());
  const done =
    ttlMs !== undefined && ttlMs <= 0
      ? session.turns.delete(key, session.level)
      : session.turns.put(key, { value, ttlMs }, session.level);
  return done.then(({ receipt }) => {
    call.receipt = receipt;
    return OK;
  });
}

function replacing(value: Uint8Array, { condition, get: isAsked, expiry }: SetOptions): Edit {
  return (held) => {
    const isDone = holds(held, condition);
    const before = held === null || !isAsked ? null : bytesOfValue(held.value);
    return { reply: isAsked ? before : isDone ? OK : null, next: isDone ? expiring(value, expiry, held) : held };
  };
}

function holds(held: ExpiringValue | null, condition: SetOptions['condition']): boolean {
  if (condition === undefined) return true;
  if (condition === 'absent') return held === null;
  return held !== null && (condition === 'present' || Buffer.compare(condition, bytesOfValue(held.value)) === 0);
}

function expiring(value: unknown, expiry: NewExpiry, before: ExpiringValue | null): ExpiringValue {
  if (expiry === 'keep') return { value, expiresAtMs: before?.expiresAtMs };
  return { value, expiresAtMs: expiry === 'never' ? undefined : expiry.atMs };
}

async function setnx(call: CommandCall): Promise<RespReply> {
  const options: SetOptions = { condition: 'absent', get: false, expiry: 'never' };
  return (await store(call, call.words.bytes(2), options)) === null ? 0 : 1;
}

function setFor(call: CommandCall, unit: 'EX' | 'PX'): Promise<RespReply> {
  const { words, endpoint } = call;
  const expiry = parseExpiry(words.text(2), EXPIRY_UNITS.get(unit)!, endpoint.nowMs(), words.name(0).toLowerCase());
  return store(call, words.bytes(3), { condition: undefined, get: false, expiry });
}

function getset(call: CommandCall): Promise<RespReply> {
  return store(call, call.words.bytes(2), { condition: undefined, get: true, expiry: 'never' });
}

function getdel(call: CommandCall): Promise<RespReply> {
  return change(call, (held) => ({ reply: held === null ? null : bytesOfValue(held.value), next: null }));
}

function delifeq(call: CommandCall): Promise<RespReply> {
  const expected = call.words.bytes(2);
  return change(call, (held) => (holds(held, expected) ? { reply: 1, next: null } : { reply: 0, next: held }));
}

function getex(call: CommandCall): RespReply | Promise<RespReply> {
  const { words, endpoint } = call;
  if (words.count === 2) return get(call);
  const name = words.name(2);
  const unit = EXPIRY_UNITS.get(name);
  if (words.count !== (unit === undefined ? 3 : 4) || (unit === undefined && name !== 'PERSIST')) throw SYNTAX;
  const expiry = unit === undefined ? 'never' : parseExpiry(words.text(3), unit, endpoint.nowMs(), 'getex');
  return change(call, (held) =>
    held === null
      ? { reply: null, next: null }
      : { reply: bytesOfValue(held.value), next: expiring(held.value, expiry, held) },
  );
}

async function mget(call: CommandCall): Promise<RespReply> {
  const { words, session } = call;
  const keys = Array.from({ length: words.count - 1 }, (_, index) => keyIn(words, index + 1));
  const read = async (key: string): Promise<{ bytes: Uint8Array | null; receipt: GetResult['receipt'] }> => {
    const { found, value, receipt } = await session.turns.read(key, session.level);
    return { bytes: found ? bytesOfValue(value) : null, receipt };
  };
  return (await forEach(call, keys, read, ({ bytes }) => bytes?.length ?? 0)).map(({ bytes }) => bytes);
}

async function mset(call: CommandCall): Promise<RespReply> {
  const { words, session } = call;
  if (words.count % 2 === 0) throw new ErrorReply("ERR wrong number of arguments for 'mset' command");
  const places = Array.from({ length: (words.count - 1) / 2 }, (_, index) => 1 + index * 2);
  await forEach(call, places, (at) =>
    session.turns.put(keyIn(words, at), { value: words.bytes(at + 1), ttlMs: undefined }, session.level),
  );
  return OK;
}

function append(call: CommandCall): Promise<RespReply> {
  const more = call.words.bytes(2);
  return change(call, (held) => {
    const bytes = Buffer.concat([bytesToChange(held), more]);
    return { reply: bytes.length, next: changed(held, bytes) };
  });
}

async function strlen(call: CommandCall): Promise<RespReply> {
  const { found, value } = recordReceipt(call, await readValue(call));
  return found ? bytesOfValue(value).length : 0;
}

async function getrange(call: CommandCall): Promise<RespReply> {
  const [from, to] = [parseSafeInteger(call.words.text(2)), parseSafeInteger(call.words.text(3))];
  const { found, value } = recordReceipt(call, await readValue(call));
  const bytes = found ? bytesOfValue(value) : NO_VALUE;
  const at = (place: number): number => (place < 0 ? Math.max(0, bytes.length + place) : place);
  return to < 0 && bytes.length + to < 0 ? NO_VALUE : bytes.subarray(at(from), at(to) + 1);
}

function setrange(call: CommandCall): Promise<RespReply> {
  const { words } = call;
  const at = parseSafeInteger(words.text(2));
  const part = words.bytes(3);
  if (at < 0) throw new ErrorReply('ERR offset is out of range');
  return change(call, (held) => {
    const before = bytesToChange(held);
    if (part.length === 0) return { reply: before.length, next: held };
    const length = Math.max(before.length, at + part.length);
    checkSize({ length });
    const bytes = Buffer.alloc(length);
    bytes.set(before);
    bytes.set(part, at);
    return { reply: length, next: changed(held, bytes) };
  });
}

function bytesToChange(held: ExpiringValue | null): Uint8Array {
  if (held === null) return NO_VALUE;
  const bytes = changeableBytes(held.value);
  if (bytes === undefined) throw WRONG_TYPE;
  return bytes;
}

/** Replaces a value's bytes and keeps its expiry. A string stored by the SDK stays a string if it is still UTF-8. */
function changed(held: ExpiringValue | null, bytes: Buffer): ExpiringValue {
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
  if (problem !== undefined) throw new ErrorReply(`ERR ${problem}`);
}
