/** The arguments with which `scan` and `count` select a range of keys. */
import type { Command } from 'commander';
import { invalidArgument } from '../core/errors.js';

export interface RangeFlags {
  readonly prefix?: string | undefined;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
}

export function addKeyRangeOptions(command: Command, verb: string): Command {
  return command
    .argument('[prefix]', `${verb} only keys with this prefix`)
    .option('--prefix <text>', 'the same as the prefix argument')
    .option('--from <key>', 'start of the key range (inclusive)')
    .option('--to <key>', 'end of the key range (exclusive)');
}

export function prefixOf(argument: string | undefined, { prefix }: RangeFlags): string | undefined {
  if (argument !== undefined && prefix !== undefined && argument !== prefix)
    throw invalidArgument('The prefix argument and --prefix differ. Give only one of them.');
  return argument ?? prefix;
}
