/** The entry point of `client.increment`: validates a call and sends it. */
import { FulcrumError } from '../../core/errors.js';
import { checkOptions } from '../../core/options/option-names.js';
import type { Ballot } from '../../core/register/ballot.js';
import { incrementProblem, makeIncrement } from '../../core/register/counter.js';
import type { MutateReply, Reply } from '../../core/requests/request.js';
import type { Dispatch } from '../calls/dispatch.js';
import { INCREMENT_OPTION_NAMES, type IncrementOptions } from '../calls/options.js';
import { refuse, signalOf } from '../calls/settings.js';
import { checkTtl } from '../calls/writes.js';
import type { IncrementResult, MutateResult } from '../results.js';
import { withExpiry } from './counter-expiry.js';

interface SessionHooks {
  /** The highest ballot that the session has seen for the key. */
  readonly above: Ballot | undefined;
  onReply(reply: MutateReply): void;
}

export class Incrementer {
  constructor(private readonly dispatch: Dispatch) {}

  /** Throws synchronously if the call is invalid. */
  run(key: string, by: number, options: IncrementOptions, session?: SessionHooks): Promise<IncrementResult> {
    const { dispatch } = this;
    checkOptions('increment', options, INCREMENT_OPTION_NAMES);
    const increment = makeIncrement(by, options, checkTtl(options.ttlMs));
    const problem = incrementProblem(increment);
    if (problem !== undefined) refuse(problem);
    const [deadlineMs, signal] = [dispatch.deadline(options), signalOf(options)];
    const outcome = new Promise<IncrementResult>((resolve, reject) => {
      const waiter = {
        resolve: (result: MutateResult, reply: Reply): void => {
          session?.onReply(reply as MutateReply);
          const { counter } = reply as MutateReply;
          if (counter === undefined) reject(valueUnknownError(key, options.opId));
          else resolve({ key, value: Number(counter), version: result.version, receipt: result.receipt });
        },
        reject,
      };
      dispatch.mutate(key, increment, options, deadlineMs, waiter, { above: session?.above });
    });
    if (increment.ttlMs === 0) return outcome;
    return withExpiry({ dispatch, key, increment, deadlineMs, signal }, outcome);
  }
}

/** An idempotency record from a release before 0.3.0 has no result. Callers must not take that for a refusal. */
function valueUnknownError(key: string, operation: string | undefined): FulcrumError {
  const message =
    `the increment of ${JSON.stringify(key)} was applied once, but its value was not recorded. ` +
    'Do not repeat it with another opId; read the key for its current value';
  return new FulcrumError({ code: 'OUTCOME_UNKNOWN', message, definite: false, retryable: false, operation });
}
