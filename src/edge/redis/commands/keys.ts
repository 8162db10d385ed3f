/** Generic key commands: existence, deletion and expiry. */
import type { GetResult } from '../../../client/results.js';
import { parseConditions, EXPIRY_UNITS, mayExpireAt, toExpiryTimeMs, type ExpiryUnit } from '../rules/expiry-rules.js';
import { parseInteger } from '../rules/numbers.js';
import type { CommandArgs } from '../resp/command-args.js';
import { StatusReply, type RespReply } from '../resp/reply.js';
import type { Edit } from '../store/read-modify-write.js';
import { readCommand, writeCommand, type Command, type CommandCall } from './command.js';
import { runInBatches } from './multi-key.js';

const NO_KEY = -2;
const NO_EXPIRY = -1;

export const GENERIC_KEY_COMMANDS: readonly Command[] = [
  {
    name: 'DEL',
    arity: -2,
    keys: [1, -1, 1],
    isWrite: true,
    summary: 'Deletes one or more keys, not atomically.',
    edit: delOneKey,
    run: del,
  },
  { name: 'UNLINK', arity: -2, keys: [1, -1, 1], isWrite: true, summary: 'Alias of DEL.', edit: delOneKey, run: del },
  {
    name: 'EXISTS',
    arity: -2,
    keys: [1, -1, 1],
    summary: 'Counts how many of the keys exist.',
    edit: existsOneKey,
    run: exists,
  },
  { name: 'TOUCH', arity: -2, keys: [1, -1, 1], summary: 'Alias of EXISTS.', edit: existsOneKey, run: exists },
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

async function del(call: CommandCall): Promise<RespReply> {
  const { session } = call;
  const results = await runInBatches(call, [...new Set(keysOf(call))], (key) =>
    session.turns.delete(key, session.level),
  );
  return results.filter(({ existed }) => existed === true).length;
}

async function exists(call: CommandCall): Promise<RespReply> {
  const { session } = call;
  const read = async (key: string): Promise<Pick<GetResult, 'found' | 'receipt'>> => {
    const { found, receipt } = await session.turns.read(key, session.level);
    return { found, receipt };
  };
  return (await runInBatches(call, keysOf(call), read)).filter(({ found }) => found).length;
}

function keysOf({ words, session }: CommandCall): string[] {
  return Array.from({ length: words.count - 1 }, (_, index) => session.storedKey(words, index + 1));
}

function delOneKey(): Edit {
  return (held) => ({ reply: held === null ? 0 : 1, next: null });
}

function existsOneKey(words: CommandArgs): Edit {
  return (held) => ({ reply: held === null ? 0 : words.count - 1, next: held });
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
