/** EVAL and related commands. A script is an edit of its one key: atomic, and rerun if the key changed meanwhile. */
import { messageOf } from '../../../core/errors.js';
import type { CommandArgs } from '../resp/command-args.js';
import { ErrorReply, LimitError, OK, type RespReply } from '../resp/reply.js';
import { NOT_AN_INTEGER, parseInt64 } from '../rules/numbers.js';
import { replyOf, type ScriptJob } from '../scripting/messages.js';
import { scriptOf, type Script } from '../scripting/script-cache.js';
import type { ServerContext } from '../server-context.js';
import type { AsyncEdit, ExpiringValue } from '../store/read-modify-write.js';
import { recordReceipt, type Command, type CommandCall } from './command.js';

const FIRST_KEY_INDEX = 3;
const NO_SCRIPT = new ErrorReply('NOSCRIPT No matching script. Please use EVAL.');
const MULTI_KEY_ERROR = new LimitError(
  'ERR A script can use only one key. The script was not run. Use WATCH, MULTI and EXEC for several keys.',
);

const EVAL_HANDLERS: Pick<Command, 'run' | 'script'> = { run: evaluate, script: { keyPositions, toEdit: queuedEdit } };

export const SCRIPT_COMMANDS: readonly Command[] = [
  { name: 'EVAL', arity: -3, isWrite: true, summary: 'Runs a Lua script atomically on one key.', ...EVAL_HANDLERS },
  { name: 'EVALSHA', arity: -3, isWrite: true, summary: 'Runs a cached Lua script.', ...EVAL_HANDLERS },
  { name: 'EVAL_RO', arity: -3, summary: 'Runs a read-only Lua script.', ...EVAL_HANDLERS },
  { name: 'EVALSHA_RO', arity: -3, summary: 'Runs a cached read-only Lua script.', ...EVAL_HANDLERS },
  {
    name: 'SCRIPT',
    arity: -2,
    isBarrier: true,
    summary: 'Manages the script cache of this endpoint.',
    run: runScriptSubcommand,
  },
];

async function evaluate(call: CommandCall): Promise<RespReply> {
  const { words, session, endpoint } = call;
  const edit = scriptEdit(words, endpoint, session.user);
  if (keyCount(words) === 0) return (await edit(null, session.nowMs())).reply;
  const key = session.storedKey(words, FIRST_KEY_INDEX);
  session.tracking?.reads(key);
  return recordReceipt(call, await session.turns.change(key, edit, session.level)).reply;
}

function queuedEdit({ words, session, endpoint }: CommandCall): AsyncEdit {
  session.tracking?.reads(session.storedKey(words, FIRST_KEY_INDEX));
  return scriptEdit(words, endpoint, session.user);
}

/** Returns no positions if the key count is invalid, which is reported when the command runs. */
function keyPositions(words: CommandArgs): number[] {
  const count = Number(parseInt64(words.text(2)) ?? 0);
  return count > words.count - FIRST_KEY_INDEX ? [] : Array.from({ length: count }, (_, at) => FIRST_KEY_INDEX + at);
}

/** Parses EVAL or one of its variants into an edit of the script's key. */
function scriptEdit(words: CommandArgs, endpoint: ServerContext, user: string | undefined): AsyncEdit {
  const count = keyCount(words);
  const given = Array.from(
    { length: words.count - FIRST_KEY_INDEX },
    (_, at) => new Uint8Array(words.bytes(FIRST_KEY_INDEX + at)),
  );
  const [keys, args] = [given.slice(0, count), given.slice(count)];
  if (keys.some((key) => !words.is(FIRST_KEY_INDEX, key))) throw MULTI_KEY_ERROR;
  const name = words.name(0);
  const script = name.startsWith('EVALSHA') ? requireCachedScript(words, endpoint, user) : scriptOf(words.bytes(1));
  endpoint.scripts.add(user, script);
  const mode = name.endsWith('_RO') ? 'read' : 'write';
  return (held, nowMs) => run(endpoint, { ...script, user, mode, keys, args, held, nowMs });
}

async function run({ scripts, scriptRunner }: ServerContext, job: ScriptJob): Promise<Awaited<ReturnType<AsyncEdit>>> {
  const { held } = job;
  const { reply, next, isInvalid, isFatal, isRefused } = await scriptRunner.run({ ...job, held: copyForWorker(held) });
  if (isInvalid === true) scripts.delete(job.user, job.sha);
  if (isFatal === true || isRefused === true) throw new LimitError(messageOf(replyOf(reply)));
  return { reply: replyOf(reply), next: next === undefined ? held : next && { value: held?.value, ...next } };
}

/** Copies a value out of a larger buffer, all of which would otherwise be cloned for the worker. */
function copyForWorker(held: ExpiringValue | null): ExpiringValue | null {
  return held?.value instanceof Uint8Array ? { ...held, value: new Uint8Array(held.value) } : held;
}

function keyCount(words: CommandArgs): number {
  const count = parseInt64(words.text(2));
  if (count === undefined) throw NOT_AN_INTEGER;
  if (count < 0) throw new ErrorReply("ERR Number of keys can't be negative");
  if (count > words.count - FIRST_KEY_INDEX)
    throw new ErrorReply("ERR Number of keys can't be greater than number of args");
  return Number(count);
}

function requireCachedScript(words: CommandArgs, { scripts }: ServerContext, user: string | undefined): Script {
  const script = scripts.get(user, words.text(1).toLowerCase());
  if (script === undefined) throw NO_SCRIPT;
  return script;
}

function runScriptSubcommand({ words, endpoint, session: { user } }: CommandCall): RespReply | Promise<RespReply> {
  const name = words.name(1);
  const rest = Array.from({ length: words.count - 2 }, (_, index) => index + 2);
  const wrongCount = new ErrorReply(`ERR wrong number of arguments for 'script|${name.toLowerCase()}' command`);
  switch (name) {
    case 'LOAD':
      if (rest.length !== 1) throw wrongCount;
      return load(endpoint, user, scriptOf(words.bytes(2)));
    case 'EXISTS':
      if (rest.length === 0) throw wrongCount;
      return rest.map((at) => Number(endpoint.scripts.get(user, words.text(at).toLowerCase()) !== undefined));
    case 'FLUSH':
      if (rest.length > 1 || rest.some((at) => !['SYNC', 'ASYNC'].includes(words.name(at))))
        throw new ErrorReply('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
      endpoint.scripts.clear(user);
      return OK;
    default:
      throw new ErrorReply('ERR Unsupported subcommand. Use SCRIPT LOAD, EXISTS or FLUSH.');
  }
}

async function load(endpoint: ServerContext, user: string | undefined, script: Script): Promise<RespReply> {
  const { reply } = await run(endpoint, { ...script, user, mode: 'check', keys: [], args: [], held: null, nowMs: 0 });
  if (reply instanceof ErrorReply) throw reply;
  endpoint.scripts.add(user, script);
  return script.sha;
}
