/** The state of a script's key while the script runs. Implements `redis.call`. */
import { CommandArgs } from '../resp/command-args.js';
import { ErrorReply, LimitError, StatusReply, type RespReply } from '../resp/reply.js';
import { unlessExpired, type Edit, type ExpiringValue } from '../store/read-modify-write.js';
import type { ScriptJob, ScriptOutcome } from './messages.js';

export type EditLookup = (
  words: CommandArgs,
) => { readonly key: Uint8Array; readonly isWrite: boolean; readonly edit: Edit } | undefined;

export class ScriptKeyState {
  /** Set once the script has used an unsupported command, another key or too large a value. `pcall` cannot undo that. */
  refusal: string | undefined;
  #currentValue: ExpiringValue | null;

  constructor(
    private readonly job: ScriptJob,
    private readonly editOf: EditLookup,
  ) {
    this.#currentValue = job.held;
  }

  get next(): ScriptOutcome['next'] {
    const [before, after] = [this.job.held, this.#currentValue];
    if (after === before) return undefined;
    return after !== null && after.value === before?.value ? { expiresAtMs: after.expiresAtMs } : after;
  }

  call(words: readonly Uint8Array[]): RespReply {
    if (words.length === 0) return new ErrorReply('ERR Please specify at least one argument for this redis lib call');
    try {
      return this.#run(CommandArgs.of(words));
    } catch (error) {
      if (error instanceof LimitError) this.refusal ??= error.message;
      if (error instanceof ErrorReply) return error;
      throw error;
    }
  }

  #run(words: CommandArgs): RespReply {
    const { keys, mode, nowMs } = this.job;
    const command = this.editOf(words);
    if (command === undefined) return this.#runKeylessCommand(words);
    if (keys[0] === undefined || Buffer.compare(keys[0], command.key) !== 0)
      return this.#refuse('accessed a key other than KEYS[1]', 'Use one key per script, and pass it in KEYS');
    if (command.isWrite && mode === 'read')
      return new ErrorReply('ERR Write commands are not allowed from read-only scripts.');
    const { reply, next } = command.edit(this.#currentValue, nowMs);
    this.#currentValue = unlessExpired(next, nowMs);
    return reply;
  }

  #runKeylessCommand(words: CommandArgs): RespReply {
    const { nowMs } = this.job;
    const name = words.name(0);
    if (name === 'TIME' && words.count === 1) return [`${Math.floor(nowMs / 1_000)}`, `${(nowMs % 1_000) * 1_000}`];
    if (name === 'PING' && words.count === 1) return new StatusReply('PONG');
    if ((name === 'PING' || name === 'ECHO') && words.count === 2) return words.bytes(1);
    return this.#refuse(
      `called ${name.slice(0, 64)}, which is unsupported in scripts or names several keys`,
      'Use string, counter and expiry commands on KEYS[1]',
    );
  }

  #refuse(cause: string, remedy: string): ErrorReply {
    this.refusal ??= `ERR The script ${cause}. Nothing was written. ${remedy}.`;
    return new ErrorReply(this.refusal);
  }
}
