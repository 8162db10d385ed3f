/** INCR and related commands. Each takes effect exactly once, even if its write is retried. */
import { decimalSum } from '../rules/decimals.js';
import { isInt64, NOT_AN_INTEGER, parseInt64, parseInteger } from '../rules/numbers.js';
import { changeableBytes, WRONG_TYPE } from '../rules/stored-values.js';
import type { CommandArgs } from '../resp/command-args.js';
import { ErrorReply } from '../resp/reply.js';
import { asAddition } from '../store/native-increment.js';
import type { Edit, ExpiringValue } from '../store/read-modify-write.js';
import { writeCommand, type Command } from './command.js';

const OVERFLOW = new ErrorReply('ERR increment or decrement would overflow');

export const COUNTER_COMMANDS: readonly Command[] = [
  writeCommand('INCR', 2, 'Increments a value by one.', () => add(1n)),
  writeCommand('DECR', 2, 'Decrements a value by one.', () => add(-1n)),
  writeCommand('INCRBY', 3, 'Increments a value by an integer.', (words) => add(parseInteger(words.text(2)))),
  writeCommand('DECRBY', 3, 'Decrements a value by an integer.', subtract),
  writeCommand('INCRBYFLOAT', 3, 'Increments a value by a floating-point number.', addDecimal),
];

function subtract(words: CommandArgs): Edit {
  const amount = -parseInteger(words.text(2));
  if (!isInt64(amount)) throw new ErrorReply('ERR decrement would overflow');
  return add(amount);
}

function add(amount: bigint): Edit {
  return asAddition(amount, (held) => {
    const before = held === null ? 0n : parseInt64(textOf(held));
    if (before === undefined) throw NOT_AN_INTEGER;
    const sum = before + amount;
    if (!isInt64(sum)) throw OVERFLOW;
    return { reply: sum, next: newCounterValue(held, sum.toString()) };
  });
}

function addDecimal(words: CommandArgs): Edit {
  const amount = words.text(2);
  const edit: Edit = (held) => {
    const text = decimalSum(held === null ? '0' : textOf(held), amount);
    const nearest = Number(text);
    // A number stored by the SDK stays a number, unless a double would lose digits before the decimal point.
    if (typeof held?.value === 'number' && Math.abs(nearest) <= Number.MAX_SAFE_INTEGER)
      return { reply: decimalSum(String(nearest), '0'), next: { ...held, value: nearest } };
    return { reply: text, next: newCounterValue(held, text) };
  };
  const integer = parseInt64(amount);
  return integer === undefined ? edit : asAddition(integer, edit);
}

function textOf({ value }: ExpiringValue): string {
  const bytes = changeableBytes(value);
  if (bytes === undefined) throw WRONG_TYPE;
  return Buffer.from(bytes).toString('latin1');
}

/** Builds the new counter value. A number stored by the SDK stays a number, so the SDK can keep updating it. */
function newCounterValue(held: ExpiringValue | null, text: string): ExpiringValue {
  const { value: before, expiresAtMs } = held ?? { value: undefined, expiresAtMs: undefined };
  const isNumber = typeof before === 'number' && String(Number(text)) === text;
  return { value: isNumber ? Number(text) : Buffer.from(text), expiresAtMs };
}
