/** INCR and related commands. Each takes effect exactly once, even if its write is retried. */
import { decimalIn, decimalSum, decimalText, isOf64Bits, NOT_A_NUMBER, NOT_WHOLE, wholeIn } from '../rules/numbers.js';
import { changeableBytes, WRONG_TYPE } from '../rules/stored-values.js';
import { Failure, type RespReply } from '../resp/reply.js';
import type { ExpiringValue } from '../store/changes.js';
import { writing, type Command, type CommandCall } from './command.js';
import { change } from './strings.js';

const OVERFLOW = new Failure('ERR increment or decrement would overflow');

export const COUNTERS: readonly Command[] = [
  writing('INCR', 2, 'Increments a value by one.', (call) => add(call, 1n)),
  writing('DECR', 2, 'Decrements a value by one.', (call) => add(call, -1n)),
  writing('INCRBY', 3, 'Increments a value by an integer.', (call) => add(call, amountIn(call))),
  writing('DECRBY', 3, 'Decrements a value by an integer.', (call) => add(call, -amountIn(call))),
  writing('INCRBYFLOAT', 3, 'Increments a value by a floating-point number.', addDecimal),
];

function amountIn({ words }: CommandCall): bigint {
  const amount = wholeIn(words.text(2));
  if (amount === undefined) throw NOT_WHOLE;
  return amount;
}

function add(call: CommandCall, amount: bigint): Promise<RespReply> {
  return change(call, (held) => {
    const before = held === null ? 0n : wholeIn(textOf(held));
    if (before === undefined) throw NOT_WHOLE;
    const sum = before + amount;
    if (!isOf64Bits(sum)) throw OVERFLOW;
    return { reply: sum, next: counted(held, sum.toString()) };
  });
}

function addDecimal(call: CommandCall): Promise<RespReply> {
  const amount = decimalIn(call.words.text(2));
  if (amount === undefined) throw NOT_A_NUMBER;
  return change(call, (held) => {
    const before = held === null ? 0 : decimalIn(textOf(held));
    if (before === undefined) throw NOT_A_NUMBER;
    const sum = decimalSum(before, amount);
    if (!Number.isFinite(sum)) throw new Failure('ERR increment would produce NaN or Infinity');
    const text = decimalText(sum);
    return { reply: text, next: counted(held, text) };
  });
}

function textOf({ value }: ExpiringValue): string {
  const bytes = changeableBytes(value);
  if (bytes === undefined) throw WRONG_TYPE;
  return Buffer.from(bytes).toString('latin1');
}

/** Builds the new counter value. A number stored by the SDK stays a number, so the SDK can keep updating it. */
function counted(held: ExpiringValue | null, text: string): ExpiringValue {
  const { value: before, expiresAtMs } = held ?? { value: undefined, expiresAtMs: undefined };
  const isNumber = typeof before === 'number' && String(Number(text)) === text;
  return { value: isNumber ? Number(text) : Buffer.from(text), expiresAtMs };
}
