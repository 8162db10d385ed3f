/**
 * Spreads OVERLOADED replies over event loop iterations. Ending a unary call costs much of what serving it does, so
 * refusing a whole queue at once would block the node, and the callers would refill it at once.
 */
import type { Reply } from '../../../core/requests/request.js';
import type { Clock } from '../../../ports/clock.js';
import type { Kv } from '../../../ports/kv.js';

const REFUSALS_PER_ITERATION = 16;

export function withPacedRefusals(kv: Pick<Kv, 'execute'>, clock: Clock): Pick<Kv, 'execute'> {
  const waiting: (() => void)[] = [];
  const sendSome = (): void => {
    const due = waiting.splice(0, REFUSALS_PER_ITERATION);
    if (waiting.length > 0) clock.defer(sendSome);
    for (const send of due) send();
  };
  return {
    execute: (request, done, caller) => {
      const paced = (reply: Reply): void => {
        if (reply.kind !== 'error' || reply.error.code !== 'OVERLOADED') done(reply);
        else if (waiting.push(() => done(reply)) === 1) clock.defer(sendSome);
      };
      kv.execute(request, paced, caller);
    },
  };
}
