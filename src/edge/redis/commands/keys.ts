/** Generic key commands: existence, deletion, renaming and expiry. */
import type { GetResult } from '../../../client/results.js';
import { parseConditions, EXPIRY_UNITS, mayExpireAt, toExpiryTimeMs, type ExpiryUnit } from '../rules/expiry-rules.js';
import { parseInteger } from '../rules/numbers.js';
import type { CommandArgs } from '../resp/command-args.js';
import { ErrorReply, OK, StatusReply, type RespReply } from '../resp/reply.js';
import type { KeyValues } from '../store/key-transaction.js';
import type { Edit } from '../store/read-modify-write.js';
import { readCommand, writeCommand, type Command, type CommandCall } from './command.js';
import { multiKeyCommand, runInBatches, type KeyAccess } from './multi-key.js';

const NO_KEY = -2;
const NO_EXPIRY = -1;
const NO_SUCH_KEY = new ErrorReply('ERR no such key');

const DELETING = { arity: -2, keys: [1, -1, 1], isWrite: true, editKeys: del, runKeyByKey: delKeyByKey } as const;
const COUNTING = { arity: -2, keys: [1, -1, 1], editKeys: exists, runKeyByKey: existsKeyByKey } as const;
const RENAMING = { arity: 3, keys: [1, 2, 1], isWrite: true } as const;

export const GENERIC_KEY_COMMANDS: readonly Command[] = [
  multiKeyCommand({ ...DELETING, name: 'DEL', summary: 'Deletes one or more keys.' }),
  multiKeyCommand({ ...DELETING, name: 'UNLINK', summary: 'Alias of DEL.' }),
  multiKeyCommand({ ...COUNTING, name: 'EXISTS', summary: 'Counts how many of the keys exist.' }),
  multiKeyCommand({ ...COUNTING, name: 'TOUCH', summary: 'Alias of EXISTS.' }),
  multiKeyCommand({ ...RENAMING, name: 'RENAME', summary: 'Renames a key.', editKeys: rename }),
  multiKeyCommand({
    ...RENAMING,
    name: 'RENAMENX',
    summary: 'Renames a key if the new name is free.',
    editKeys: renamenx,
  }),
  readCommand('TYPE', 2, 'Returns the type of a key: "string", or "none" if the key does not exist.', type),
  expireCommand('EXPIRE', 'Sets the TTL in seconds.', 'EX'),
  expireCommand('PEXPIRE', 'Sets the TTL in milliseconds.', 'PX'),
  expireCommand('EXPIREAT', 'Sets the expiry time in Unix seconds.', 'EXAT'),
  expireCommand('PEXPIREAT', 'Sets the expiry time in Unix milliseconds.', 'PXAT'),
  writeCommand('PERSIST', 2, 'Removes the TTL.', persist),
  ttlCommand('TTL', 'Returns the remaining TTL in seconds.', (leftMs) => Math.round(leftMs / 1_000)),
  ttlCommand('PTTL', 'Returns the remaining TTL in milliseconds.', Math.round),
  ttlCommand('EXPIRETIME', 'Returns the expiry time in Unix seconds.', (_, atMs) => Math.round(atMs / 1_000)),
  ttlCommand('PEXPIRETIME', 'Returns the expiry time in Unix milliseconds.', (_, atMs) => atMs),
];

function del(values: KeyValues, keys: readonly string[]): RespReply {
  const existed = exists(values, [...new Set(keys)]);
  for (const key of keys) values.set(key, null);
  return existed;
}

async function delKeyByKey(call: CommandCall, { keys, turns, level }: KeyAccess): Promise<RespReply> {
  const results = await runInBatches(call, [...new Set(keys)], (key) => turns.delete(key, level));
  return results.filter(({ existed }) => existed === true).length;
}

function exists(values: KeyValues, keys: readonly string[]): number {
  return keys.filter((key) => values.get(key) !== null).length;
}

async function existsKeyByKey(call: CommandCall, { keys, turns, level }: KeyAccess): Promise<RespReply> {
  const read = async (key: string): Promise<Pick<GetResult, 'found' | 'receipt'>> => {
    const { found, receipt } = await turns.read(key, level);
    return { found, receipt };
  };
  return (await runInBatches(call, keys, read)).filter(({ found }) => found).length;
}

function rename(values: KeyValues, [from, to]: readonly string[]): RespReply {
  const held = values.get(from!);
  if (!held) throw NO_SUCH_KEY;
  values.set(from!, null).set(to!, held);
  return OK;
}

function renamenx(values: KeyValues, keys: readonly string[]): RespReply {
  if (exists(values, keys) === keys.length) return 0;
  rename(values, keys);
  return 1;
}

function type(): Edit {
  return (held) => ({ reply: new StatusReply(held === null ? 'none' : 'string'), next: held });
}

function expireCommand(name: string, summary: string, unitName: string): Command {
  const unit = EXPIRY_UNITS.get(unitName)!;
  return writeCommand(name, -3, summary, (words, nowMs) => expire(words, unit, nowMs));
}

function expire(words: CommandArgs, unit: ExpiryUnit, nowMs: number): Edit {
  const names = Array.from({ length: words.count - 3 }, (_, index) => words.name(index + 3));
  const conditions = parseConditions(names);
  const atMs = toExpiryTimeMs(parseInteger(words.text(2)), unit, nowMs, words.name(0).toLowerCase());
  return (held) =>
    held !== null && mayExpireAt(atMs, held.expiresAtMs, conditions)
      ? { reply: 1, next: { value: held.value, expiresAtMs: atMs } }
      : { reply: 0, next: held };
}

function persist(): Edit {
  return (held) =>
    held?.expiresAtMs === undefined
      ? { reply: 0, next: held }
      : { reply: 1, next: { value: held.value, expiresAtMs: undefined } };
}

function ttlCommand(name: string, summary: string, toReply: (leftMs: number, atMs: number) => number): Command {
  const edit: Edit = (held, nowMs) => {
    if (held === null) return { reply: NO_KEY, next: held };
    const { expiresAtMs } = held;
    const reply = expiresAtMs === undefined ? NO_EXPIRY : toReply(Math.max(0, expiresAtMs - nowMs), expiresAtMs);
    return { reply, next: held };
  };
  return readCommand(name, 2, summary, () => edit);
}
