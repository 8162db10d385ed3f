import { createReadStream, statSync } from 'node:fs';
import type { Command } from 'commander';
import { VALUE_BYTES_MAX } from '../../core/defaults.js';
import { invalidArgument } from '../../core/errors.js';
import { parseJson } from '../../core/values/json-text.js';
import { fromJson } from '../../core/values/json-value.js';
import { addClientOptions, parseDuration, type ClientFlags } from '../arguments.js';
import { withClient } from '../cluster/with-connection.js';
import { DASH_HINT } from '../dash-arguments.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';
import { printWriteResult } from '../terminal/receipt-line.js';
import { displayKey } from '../terminal/terminal-text.js';

interface PutOptions extends ClientFlags {
  readonly jsonValue?: boolean | undefined;
  /** Path of the file that holds the value, or "-" for standard input. */
  readonly file?: string | undefined;
  readonly expect?: string | undefined;
  readonly opId?: string | undefined;
  /** Time to live in milliseconds. */
  readonly ttl?: number | undefined;
}

export function setup(command: Command): void {
  addClientOptions(
    command
      .argument('<key>')
      .argument('[value]', 'text to store; omit it or pass "-" to read bytes from standard input'),
  )
    .option('--json-value', 'parse the value as JSON, such as 42 or {"n":1}')
    .option('--file <file>', 'store the bytes of this file; "-" reads standard input')
    .option(
      '--expect <version>',
      'write only if the key has this version; use "absent" to require that it has no value',
    )
    .option('--op-id <name>', 'idempotency key: repeating the write within 24 hours applies it only once')
    .option(
      '--ttl <duration>',
      'time to live, such as 30s or 2h (default: no expiry; clears an existing TTL)',
      parseDuration,
    )
    .addHelpText(
      'after',
      example(
        'put greeting hello --level QUORUM',
        'put visits 42 --json-value',
        'put photo --file photo.jpg',
        'put flags -- -Xmx2g',
        'put lock me --expect absent --ttl 30s',
        'put order 7 --op-id order-123',
      ),
    )
    .addHelpText('after', '\n"fulcrum set" is the same command.')
    .action(commandAction(put))
    .on('afterHelp', () => {
      // In `put KEY "$VALUE"`, the value may be --help, and a script must not see a success.
      if (command.args.length === 2 && command.args[1] === '--help') command.error(`Nothing was stored. ${DASH_HINT}`);
    });
}

async function put(key: string, text: string | undefined, options: PutOptions, output: Output): Promise<void> {
  const value = await readInputValue(text, options);
  const { level, ttl: ttlMs, opId, expect } = options;
  const stored = await withClient(options, (client) =>
    expect === undefined
      ? client.put(key, value, { level, ttlMs, opId })
      : client.compareAndSet(key, value, { level, ttlMs, opId, expect }),
  );
  printWriteResult(key, stored, `stored ${displayKey(key)}`, output);
}

/** Returns the value to store: the argument as text, or a file or stdin as bytes. `jsonValue` parses it as JSON. */
async function readInputValue(text: string | undefined, { file, jsonValue }: PutOptions): Promise<unknown> {
  if (text !== undefined && file !== undefined)
    throw invalidArgument('Give a value or --file, not both. Nothing was stored.');
  if (text !== undefined && text !== '-') return jsonValue === true ? parseJsonValue(text) : text;
  const bytes = await readInputBytes(file ?? text);
  return jsonValue === true ? parseJsonValue(decodeUtf8(bytes)) : bytes;
}

/** Refuses empty input from a pipe or standard input, which a failed command or an unset variable causes. */
async function readInputBytes(file: string | undefined): Promise<Buffer> {
  if (file !== undefined && file !== '-') {
    const bytes = await readAll(createReadStream(file), file);
    if (bytes.length > 0 || !statSync(file).isFIFO()) return bytes;
  } else if (file === '-' || !process.stdin.isTTY) {
    const bytes = await readAll(process.stdin, 'standard input');
    if (bytes.length > 0) return bytes;
  }
  const sources = 'Give it after the key, with --file, or on standard input; an empty value is "" or --file /dev/null';
  throw invalidArgument(`There is no value to store, so the key is unchanged. ${sources}. ${DASH_HINT}.`);
}

/** Reads the stream, throwing INVALID_ARGUMENT as soon as it exceeds the value size limit. */
async function readAll(source: AsyncIterable<Buffer>, name: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    for await (const chunk of source) {
      chunks.push(chunk);
      length += chunk.length;
      if (length > VALUE_BYTES_MAX) break;
    }
  } catch (cause) {
    throw invalidArgument(`${name} cannot be read: ${(cause as Error).message}. Nothing was stored.`, cause);
  }
  if (length <= VALUE_BYTES_MAX) return Buffer.concat(chunks);
  const problem = `A value is at most ${VALUE_BYTES_MAX} bytes, and ${name} holds more. Nothing was stored.`;
  throw invalidArgument(`${problem} Split it over several keys.`);
}

function decodeUtf8(bytes: Buffer): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch (cause) {
    throw invalidArgument('The value cannot be used: it is not UTF-8. Nothing was stored.', cause);
  }
}

function parseJsonValue(text: string): unknown {
  try {
    return fromJson(parseJson(text));
  } catch (cause) {
    const { message, cause: reason } = cause as Error;
    const advice = reason instanceof SyntaxError ? ' JSON strings need double quotes, as in \'"hello"\'.' : '';
    throw invalidArgument(`The value cannot be used: ${message}. Nothing was stored.${advice}`, cause);
  }
}
