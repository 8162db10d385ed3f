/** The entry point of `client.increment`: validates a call, sends it, and falls back if the nodes are too old. */
import { refusalReason, type FulcrumError } from '../../core/errors.js';
import { checkOptions } from '../../core/options/option-names.js';
import type { Ballot } from '../../core/register/ballot.js';
import { incrementProblem, makeIncrement } from '../../core/register/counter.js';
import type { MutateReply, Reply } from '../../core/requests/request.js';
import { INCREMENT_OPTION_NAMES, type IncrementOptions } from '../calls/options.js';
import { refuse } from '../calls/settings.js';
import { checkTtl } from '../calls/writes.js';
import type { IncrementResult, MutateResult } from '../results.js';
import { IncrementFallback, type IncrementDeps } from './increment-fallback.js';

interface SessionHooks {
  /** The highest ballot that the session has seen for the key. */
  readonly above: Ballot | undefined;
  /** Not called if the increment falls back to compare-and-set. */
  onReply(reply: MutateReply): void;
}

export class Incrementer {
  constructor(private readonly deps: IncrementDeps) {}

  run(key: string, by: number, options: IncrementOptions, session?: SessionHooks): Promise<IncrementResult> {
    return new Promise((resolve, reject) => {
      const { dispatch } = this.deps;
      checkOptions('increment', options, INCREMENT_OPTION_NAMES, dispatch.warn);
      const increment = makeIncrement(by, options, checkTtl(options.ttlMs));
      const problem = incrementProblem(increment);
      if (problem !== undefined) refuse(problem);
      const { level, signal, opId } = options;
      const deadlineMs = dispatch.deadline(options);
      const fallback = (): IncrementFallback =>
        new IncrementFallback(this.deps, key, increment, { level, signal, opId }, deadlineMs);
      const waiter = {
        resolve: (result: MutateResult, reply: Reply): void => {
          session?.onReply(reply as MutateReply);
          const { counter } = reply as MutateReply;
          if (counter === undefined) resolve(fallback().recoverValue(result));
          else resolve({ key, value: Number(counter), version: result.version, receipt: result.receipt });
        },
        reject: (error: FulcrumError): void => {
          if (error.definite && refusalReason(error) === 'increment-unsupported') resolve(fallback().run());
          else if (error.code === 'OP_MISMATCH' && opId !== undefined) resolve(fallback().resume(error));
          else reject(error);
        },
      };
      dispatch.mutate(key, increment, options, deadlineMs, waiter, { above: session?.above });
    });
  }
}
