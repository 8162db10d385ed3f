import { createReadStream, fstatSync } from 'node:fs';
import type { Command } from 'commander';
import { VALUE_BYTES_MAX } from '../../core/defaults.js';
import { invalidArgument } from '../../core/errors.js';
import { parseJson } from '../../core/values/json-text.js';
import { fromJson } from '../../core/values/json-value.js';
import { addClientOptions, parseDuration, type ClientFlags } from '../arguments.js';
import { withClient } from '../cluster/with-connection.js';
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
        'put lock me --expect absent --ttl 30s',
        'put order 7 --op-id order-123',
      ),
    )
    .addHelpText('after', '\n"fulcrum set" is the same command.')
    .action(commandAction(put));
}

async function put(key: string, text: string | undefined, options: PutOptions, output: Output): Promise<void> {
  const value = await readInputValue(text, options, output);
  const { level, ttl: ttlMs, opId, expect } = options;
  const stored = await withClient(options, (client) =>
    expect === undefined
      ? client.put(key, value, { level, ttlMs, opId })
      : client.compareAndSet(key, value, { level, ttlMs, opId, expect }),
  );
  printWriteResult(key, stored, `stored ${displayKey(key)}`, output);
}

/** Returns the value to store: the argument as text, or a file or stdin as bytes. `jsonValue` parses it as JSON. */
async function readInputValue(
  text: string | undefined,
  { file, jsonValue }: PutOptions,
  output: Output,
): Promise<unknown> {
  if (text !== undefined && file !== undefined)
    throw invalidArgument('Give a value or --file, not both. Nothing was stored.');
  if (text !== undefined && text !== '-') return jsonValue === true ? parseJsonValue(text) : text;
  const bytes = await readInputBytes(file ?? text);
  if (jsonValue === true) return parseJsonValue(decodeUtf8(bytes));
  if (bytes.length === 0 && (file ?? '-') === '-')
    output.warning('Standard input was empty, so the value is empty. If you intend that, pass "" as the value.');
  return bytes;
}

async function readInputBytes(file: string | undefined): Promise<Buffer> {
  if (file !== undefined && file !== '-') return readAll(createReadStream(file), file);
  // A terminal or /dev/null means that the value was left out, for example by an unset variable.
  if (file === undefined && (process.stdin.isTTY || fstatSync(0).isCharacterDevice())) {
    throw invalidArgument('There is no value to store. Give it after the key, with --file, or on standard input.');
  }
  return readAll(process.stdin, 'standard input');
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
