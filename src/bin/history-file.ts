/** Reads the input of `fulcrum check`: an NDJSON history or a Jepsen register log. */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { getHeapStatistics } from 'node:v8';
import { parseHistory, parseHistoryLine, type HistoryEvent } from '../../chaos/history.js';
import { parseJepsenRegisterLog } from '../../chaos/jepsen-log.js';
import { type FulcrumError, invalidArgument } from '../core/errors.js';
import { linesOf } from './ndjson.js';
import { peek, type Chunks } from './peek.js';
import { asUtf8 } from './text-stream.js';

/**
 * Maximum size of a history file, as a fraction of the heap. Parsing and checking need several times the file's size.
 */
const HEAP_FRACTION_MAX = 1 / 4;
const MEBIBYTE = 1024 * 1024;

/** Reads a file, or standard input for `-`. Throws INVALID_ARGUMENT if it is malformed, empty or too large. */
export async function readHistoryFile(
  file: string,
  bytesMax = getHeapStatistics().heap_size_limit * HEAP_FRACTION_MAX,
): Promise<HistoryEvent[]> {
  const name = file === '-' ? 'Standard input' : file;
  if (file !== '-' && (await stat(file)).size > bytesMax) throw tooLarge(name, bytesMax);
  const events: HistoryEvent[] = [];
  const lines: string[] = [];
  let isNdjson: boolean | undefined;
  for await (const { number, end, text } of linesOf(await openHistory(file, name))) {
    if (end > bytesMax) throw tooLarge(name, bytesMax);
    if (text.trim() !== '') isNdjson ??= text.trimStart().startsWith('{');
    // NDJSON is parsed as it arrives, so that a bad line is refused at once. A log may begin with unrelated lines.
    if (isNdjson !== true) lines.push(text);
    const event = isNdjson === true ? parseHistoryLine(text, number) : undefined;
    if (event !== undefined) events.push(event);
  }
  const found = isNdjson === true ? events : parseLog(lines, name);
  if (found.length > 0) return found;
  throw invalidArgument(`${name} contains no operations`);
}

/** Opens the input as UTF-8. */
async function openHistory(file: string, name: string): Promise<Chunks> {
  const input = file === '-' ? process.stdin : createReadStream(file);
  const { head, chunks } = await peek(input, (start) => start.length >= 2);
  if (head[0] !== 0x1f || head[1] !== 0x8b) return asUtf8(chunks, { name, remedy: 'Save it as UTF-8' });
  input.destroy();
  throw invalidArgument(`${name} is compressed with gzip. Pipe it in: gzip -dc FILE | npx fulcrum check -`);
}

function parseLog(lines: readonly string[], name: string): HistoryEvent[] {
  if (lines.some((line) => /^\s*INFO\s+jepsen/.test(line))) return parseJepsenRegisterLog(lines);
  if (/^\s*\[\s*(\{|$)/.test(lines.find((line) => line.trim() !== '') ?? ''))
    throw invalidArgument(
      `${name} is a JSON array, but a history has one event per line. Convert it with: jq -c '.[]'`,
    );
  // The history parser names the first line that is not an event.
  return parseHistory(lines);
}

function tooLarge(name: string, bytesMax: number): FulcrumError {
  return invalidArgument(
    `${name} is larger than ${Math.floor(bytesMax / MEBIBYTE)} MiB, a quarter of the heap, and was not checked. ` +
      'Raise the heap limit, for example with NODE_OPTIONS=--max-old-space-size=16384.',
  );
}
