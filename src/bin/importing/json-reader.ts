/**
 * Streams the records of JSON documents: the elements of a top-level array, other top-level objects, the elements of an
 * array in a top-level field, or the fields of a map. The tokenizer only finds the boundaries. Each record is then
 * parsed like a line of NDJSON, so that numbers and strings mean the same in both formats.
 */
import { Tokenizer, TokenParser, TokenType, type ParsedTokenInfo } from '@streamparser/json';
import { FulcrumError, invalidArgument, messageOf, withoutFinalPeriod } from '../../core/errors.js';
import { endOfString, JSON_NESTING_MAX, JSON_PARTS_MAX } from '../../core/values/json-text.js';
import { LINE_BYTES_MAX } from '../ndjson.js';
import type { Chunks } from '../peek.js';
import { parseRecord } from './json-record-parser.js';
import { quoted, type ReadOptions, type SourceRecord } from './records.js';

export async function* jsonRecords(chunks: Chunks, options: ReadOptions): AsyncGenerator<SourceRecord> {
  const splitter = new RecordSplitter(options);
  for await (const chunk of chunks) yield* splitter.read(chunk);
  yield* splitter.read(undefined);
}

const ESCAPE = /\\[^]/g;
/** Python writes these numbers, which the tokenizer does not know. */
const NON_FINITE = /NaN|Infinity/g;
/** The end of a chunk that may be the start of an escape or of a non-finite number. */
const INCOMPLETE_TOKEN = /(\\|Na?|I[a-z]{0,6})$/;

class RecordSplitter {
  readonly #tokenizer = new Tokenizer();
  /** Checks the syntax between records. It sees each record as a null. */
  readonly #outerSyntaxParser = new TokenParser({ paths: [], keepStack: false, separator: '' });
  #completedRecords: SourceRecord[] = [];
  #count = 0;
  /** The input since the end of the last record, and the offset of its first byte. */
  #bufferedChunks: Buffer[] = [];
  #bufferStartOffset = 0;
  #bytesRead = 0;
  #incompleteToken = '';
  #depth = 0;
  /** Arrays, objects and commas since the end of the last record. */
  #elementCount = 0;
  /** The depth at which the next value is a record, or undefined outside the field that holds the records. */
  #recordDepth: number | undefined;
  /** The offset of the record that is being read. */
  #recordStartOffset: number | undefined;
  /** The last top-level field name, if the records are inside a field. */
  #field = '';
  #fieldStart = 0;
  #hasFoundArray = false;

  constructor(private readonly options: ReadOptions) {
    this.#tokenizer.onToken = (token) => this.#handleToken(token);
    this.#outerSyntaxParser.onValue = () => undefined;
  }

  /** Yields the records that a chunk completes, including those before a syntax error. Undefined ends the input. */
  *read(chunk: Buffer | undefined): Generator<SourceRecord> {
    let failure: FulcrumError | undefined;
    try {
      if (chunk === undefined) this.#end();
      else this.#write(chunk);
    } catch (error) {
      // The library's positions are relative to a chunk, so they would mislead.
      const syntax = messageOf(error).replace(/ (at (chunk )?position|in state) .*/s, '');
      const problem = error instanceof FulcrumError ? error.message : `it is not JSON (${syntax})`;
      const message = `The input cannot be read at record ${this.#count + 1}: ${withoutFinalPeriod(problem)}.`;
      failure = invalidArgument(message, error);
    }
    yield* this.#completedRecords;
    this.#completedRecords = [];
    if (failure !== undefined) throw failure;
  }

  #write(chunk: Buffer): void {
    if (chunk.length === 0) return;
    this.#bufferedChunks.push(chunk);
    this.#bytesRead += chunk.length;
    this.#tokenizer.write(this.#maskForTokenizer(chunk));
    if (this.#bytesRead - this.#bufferStartOffset > LINE_BYTES_MAX)
      throw invalidArgument(`it is longer than ${LINE_BYTES_MAX / 1024 / 1024} MiB`);
  }

  /**
   * Replaces escapes and non-ASCII bytes with underscores. The tokenizer derives its offsets from decoded strings, so
   * they are exact only for plain ASCII. A bad escape then also fails one record instead of the whole file.
   */
  #maskForTokenizer(chunk: Buffer): Buffer {
    const text = (this.#incompleteToken + chunk.toString('latin1'))
      .replace(ESCAPE, '__')
      .replace(NON_FINITE, (word) => '1'.repeat(word.length));
    this.#incompleteToken = INCOMPLETE_TOKEN.exec(text.slice(-8))?.[0] ?? '';
    return Buffer.from(
      text.slice(0, text.length - this.#incompleteToken.length).replace(/[\x80-\xff]/g, '_'),
      'latin1',
    );
  }

  #end(): void {
    if (this.#depth > 0) throw invalidArgument('the JSON ends early, so the file is probably incomplete');
    this.#tokenizer.write(this.#incompleteToken);
    this.#tokenizer.end();
    const { records } = this.options;
    if (records !== undefined && !this.#hasFoundArray)
      throw invalidArgument(`no top-level field ${quoted(records)} holds an array. Check --records`);
  }

  #handleToken(info: ParsedTokenInfo): void {
    const { token, offset } = info;
    const opens = token === TokenType.LEFT_BRACE || token === TokenType.LEFT_BRACKET;
    const closes = token === TokenType.RIGHT_BRACE || token === TokenType.RIGHT_BRACKET;
    if (this.options.format === 'map') this.#handleMapToken(info, closes);
    else if (this.#recordStartOffset === undefined) this.#handleOuterToken(info, opens, closes);
    if (opens) this.#depth += 1;
    if (closes) this.#depth -= 1;
    if (opens || token === TokenType.COMMA) this.#elementCount += 1;
    if (this.#elementCount > JSON_PARTS_MAX) throw invalidArgument('it has too many elements for one value');
    if (this.#depth > JSON_NESTING_MAX) throw invalidArgument(`it is nested more than ${JSON_NESTING_MAX} deep`);
    if (this.#recordStartOffset !== undefined && this.#depth === this.#recordDepth)
      this.#emitRecord(this.#recordStartOffset, offset + 1);
  }

  /** Handles a token outside any record, which may start one. */
  #handleOuterToken(info: ParsedTokenInfo, opens: boolean, closes: boolean): void {
    const { token, offset } = info;
    if (this.options.format === 'etcd' || this.options.records !== undefined) this.#handleWrapperToken(info);
    else if (this.#depth === 0) this.#recordDepth = token === TokenType.LEFT_BRACKET ? 1 : 0;
    const isRecord = this.#depth === this.#recordDepth && !closes && token !== TokenType.COMMA;
    this.#outerSyntaxParser.write(isRecord && opens ? { token: TokenType.NULL, value: null } : info);
    if (!isRecord) return;
    if (opens) this.#recordStartOffset = offset;
    else this.#completedRecords.push({ number: (this.#count += 1), parse: () => null });
  }

  /** Finds the array of records among the top-level fields. */
  #handleWrapperToken({ token, offset }: ParsedTokenInfo): void {
    if (this.#depth === 0) this.#field = '';
    if (this.#depth !== 1) return;
    const { format, records = 'kvs', ignoreFields = [] } = this.options;
    if (token === TokenType.STRING) this.#fieldStart = offset;
    if (token === TokenType.COLON)
      this.#field = JSON.parse(this.#consume(this.#fieldStart, offset).toString()) as string;
    this.#recordDepth = token === TokenType.LEFT_BRACKET && this.#field === records ? 2 : undefined;
    this.#hasFoundArray ||= this.#recordDepth !== undefined;
    if (format === 'etcd' && token === TokenType.TRUE && this.#field === 'more' && !ignoreFields.includes('more'))
      throw invalidArgument(
        'etcd has more keys than this file holds. Export without --limit, or add --ignore-fields more',
      );
  }

  /** A record of a map reaches from a top-level field name to the next top-level comma or the closing brace. */
  #handleMapToken(info: ParsedTokenInfo, closes: boolean): void {
    const { token, offset } = info;
    if (this.#depth === 0 && token !== TokenType.LEFT_BRACE)
      throw invalidArgument('--format map needs an object such as {"theme": "dark"}');
    if (this.#recordStartOffset !== undefined) {
      if (this.#depth > 1 || !(closes || token === TokenType.COMMA)) return;
      this.#emitRecord(this.#recordStartOffset, offset);
      this.#outerSyntaxParser.write({ token: TokenType.COLON, value: ':' });
      this.#outerSyntaxParser.write({ token: TokenType.NULL, value: null });
    }
    this.#outerSyntaxParser.write(info);
    if (token === TokenType.STRING) this.#recordStartOffset = offset;
  }

  /** Returns a range of the input, and releases everything before its end. */
  #consume(start: number, end: number): Buffer {
    const kept = this.#bufferedChunks.length === 1 ? this.#bufferedChunks[0]! : Buffer.concat(this.#bufferedChunks);
    const bytes = kept.subarray(start - this.#bufferStartOffset, end - this.#bufferStartOffset);
    this.#bufferedChunks = [kept.subarray(end - this.#bufferStartOffset)];
    this.#bufferStartOffset = end;
    return bytes;
  }

  #emitRecord(start: number, end: number): void {
    const bytes = this.#consume(start, end);
    this.#elementCount = 0;
    this.#recordStartOffset = undefined;
    this.#completedRecords.push({
      number: (this.#count += 1),
      parse: (context) => {
        const text = bytes.toString();
        return parseRecord(this.options.format === 'map' ? fieldAsRecord(text) : text, context);
      },
    });
  }
}

/** Turns `"a": 1` into `{"key":"a","value": 1}`. */
function fieldAsRecord(field: string): string {
  const nameEnd = endOfString(field, 0) + 1;
  return `{"key":${field.slice(0, nameEnd)},"value"${field.slice(nameEnd)}}`;
}
