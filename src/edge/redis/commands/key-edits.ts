/** Single-key commands as pure functions of the key's value, for transactions and scripts. Performs no I/O. */
import type { CommandArgs } from '../resp/command-args.js';
import type { Edit } from '../store/read-modify-write.js';
import { arityError, keyPositions, type Command } from './command.js';
import { COUNTER_COMMANDS } from './counters.js';
import { GENERIC_KEY_COMMANDS } from './keys.js';
import { STRING_COMMANDS } from './strings.js';

interface KeyEdit {
  /** The Redis key, as a view into the command's arguments. */
  readonly key: Uint8Array;
  readonly isWrite: boolean;
  readonly edit: Edit;
}

const KEY_COMMANDS: ReadonlyMap<string, Command> = new Map(
  [...STRING_COMMANDS, ...COUNTER_COMMANDS, ...GENERIC_KEY_COMMANDS].map((command) => [command.name, command]),
);

/**
 * Returns the effect of a command that names exactly one distinct key, or undefined for any other command. Throws the
 * Redis error if an argument is invalid. A TTL counts from the time that is passed to the edit.
 */
export function keyEditOf(words: CommandArgs): KeyEdit | undefined {
  const command = KEY_COMMANDS.get(words.name(0));
  const parse = command?.edit;
  if (command === undefined || parse === undefined) return undefined;
  const refusal = arityError(command, words);
  if (refusal !== undefined) throw refusal;
  const key = words.bytes(1);
  if (!keyPositions(command, words).every((at) => words.is(at, key))) return undefined;
  // Validates the arguments before the time of the edit is known.
  parse(words, 0);
  return { key, isWrite: command.isWrite === true, edit: (held, nowMs) => parse(words, nowMs)(held, nowMs) };
}
