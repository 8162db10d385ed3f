/** The FULCRUM extension command: sets a connection's consistency level and returns its last receipt. */
import { isLevel, LEVELS } from '../../../core/level.js';
import type { Receipt } from '../../../core/receipt.js';
import { MapReply, ErrorReply, OK, type RespReply } from '../resp/reply.js';
import type { CommandCall, Command } from './command.js';

export const FULCRUM_COMMANDS: readonly Command[] = [
  {
    name: 'FULCRUM',
    arity: -2,
    isBarrier: true,
    summary: 'FULCRUM LEVEL sets the consistency level; FULCRUM RECEIPT returns the last receipt.',
    run: fulcrum,
  },
];

const DEFAULT_LEVEL_KEYWORD = 'DEFAULT';

function fulcrum(call: CommandCall): RespReply {
  const part = call.words.name(1);
  if (part === 'LEVEL' && call.words.count <= 3) return level(call);
  if (part === 'RECEIPT' && call.words.count === 2) return receipt(call);
  throw new ErrorReply(`ERR Usage: FULCRUM LEVEL ${[...LEVELS, DEFAULT_LEVEL_KEYWORD].join('|')}, or FULCRUM RECEIPT.`);
}

function level({ words, session }: CommandCall): RespReply {
  if (words.count === 2) return session.chosenLevel ?? DEFAULT_LEVEL_KEYWORD;
  const asked = words.name(2);
  if (!isLevel(asked) && asked !== DEFAULT_LEVEL_KEYWORD)
    throw new ErrorReply(`ERR ${words.text(2)} is not a level: ${LEVELS.join(', ')} or ${DEFAULT_LEVEL_KEYWORD}.`);
  session.chosenLevel = isLevel(asked) ? asked : undefined;
  return OK;
}

/**
 * Implements FULCRUM RECEIPT: returns the replication details of this connection's last cluster request, or null if
 * there was none.
 */
function receipt({ session }: CommandCall): RespReply {
  if (session.receipt === undefined) return null;
  return new MapReply(
    Object.entries(session.receipt).map(([name, value]: [string, Receipt[keyof Receipt]]) => [name, toReply(value)]),
  );
}

function toReply(value: Receipt[keyof Receipt]): RespReply {
  if (typeof value === 'number' && Number.isSafeInteger(value)) return value;
  if (typeof value !== 'object') return String(value ?? '');
  return 'datacenter' in value ? new MapReply(Object.entries(value)) : value;
}
