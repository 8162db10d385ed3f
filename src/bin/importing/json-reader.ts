/**
 * Streams the records of JSON documents: the elements of a top-level array, other top-level objects, or the "kvs" of an
 * etcd response. The tokenizer only finds the boundaries. Each record is then parsed like a line of NDJSON, so that
 * numbers and strings mean the same in both formats.
 */
import { isUtf8 } from 'node:buffer';
import { Tokenizer, TokenParser, TokenType, type ParsedTokenInfo } from '@streamparser/json';
import { FulcrumError, invalidArgument, messageOf, withoutFinalPeriod } from '../../core/errors.js';
import { JSON_NESTING_MAX, JSON_PARTS_MAX } from '../../core/json-value.js';
import { LINE_BYTES_MAX } from '../ndjson.js';
import { parseRecord } from './etcd.js';
import type { Chunks } from './input.js';
import { NOT_UTF8, type SourceRecord, type Warnings } from './records.js';

export async function* jsonRecords(chunks: Chunks, isEtcd: boolean, warnings: Warnings): AsyncGenerator<SourceRecord> {
  const splitter = new RecordSplitter(isEtcd, warnings);
  for await (const chunk of chunks) yield* splitter.read(chunk);
  yield* splitter.read(undefined);
}

const ESCAPE = /\\[^]/g;

class RecordSplitter {
  readonly #tokenizer = new Tokenizer();
  /** Checks the syntax between records. It sees each record as a null. */
  readonly #frame = new TokenParser({ paths: [], keepStack: false, separator: '' });
  #found: SourceRecord[] = [];
  #count = 0;
  /** The input since the end of the last record, and the offset of its first byte. */
  #kept: Buffer[] = [];
  #keptFrom = 0;
  #length = 0;
  #endsInEscape = false;
  #depth = 0;
  /** Arrays, objects and commas since the end of the last record. */
  #parts = 0;
  /** The depth at which the next value is a record, or undefined outside the "kvs" of an etcd response. */
  #recordDepth: number | undefined;
  /** The offset of the record that is being read. */
  #start: number | undefined;
  /** The last top-level field name of an etcd response. */
  #field: unknown;

  constructor(
    private readonly isEtcd: boolean,
    private readonly warnings: Warnings,
  ) {
    this.#tokenizer.onToken = (token) => this.#take(token);
    this.#frame.onValue = () => undefined;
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
    yield* this.#found;
    this.#found = [];
    if (failure !== undefined) throw failure;
  }

  #write(chunk: Buffer): void {
    if (chunk.length === 0) return;
    this.#kept.push(chunk);
    this.#length += chunk.length;
    this.#tokenizer.write(this.#masked(chunk));
    if (this.#length - this.#keptFrom > LINE_BYTES_MAX)
      throw invalidArgument(`it is longer than ${LINE_BYTES_MAX / 1024 / 1024} MiB`);
  }

  /**
   * Replaces escapes and non-ASCII bytes with underscores. The tokenizer derives its offsets from decoded strings, so
   * they are exact only for plain ASCII. Bad text then also fails one record instead of the whole file.
   */
  #masked(chunk: Buffer): Buffer {
    const carried = this.#endsInEscape ? '\\' : '';
    const text = (carried + chunk.toString('latin1')).replace(ESCAPE, '__');
    this.#endsInEscape = text.endsWith('\\');
    return Buffer.from(text.slice(carried.length).replace(/[\x80-\xff\\]/g, '_'), 'latin1');
  }

  #end(): void {
    if (this.#depth > 0) throw invalidArgument('the JSON ends early, so the file is probably incomplete');
    this.#tokenizer.end();
  }

  #take(info: ParsedTokenInfo): void {
    const { token, offset } = info;
    const opens = token === TokenType.LEFT_BRACE || token === TokenType.LEFT_BRACKET;
    const closes = token === TokenType.RIGHT_BRACE || token === TokenType.RIGHT_BRACKET;
    if (this.#start === undefined) this.#between(info, opens, closes);
    if (opens) this.#depth += 1;
    if (closes) this.#depth -= 1;
    if (opens || token === TokenType.COMMA) this.#parts += 1;
    if (this.#parts > JSON_PARTS_MAX) throw invalidArgument('it has too many elements for one value');
    if (this.#depth > JSON_NESTING_MAX) throw invalidArgument(`it is nested more than ${JSON_NESTING_MAX} deep`);
    if (this.#start !== undefined && this.#depth === this.#recordDepth) this.#cut(this.#start, offset + 1);
  }

  /** Handles a token outside any record, which may start one. */
  #between(info: ParsedTokenInfo, opens: boolean, closes: boolean): void {
    const { token, offset } = info;
    if (this.isEtcd) this.#followResponse(info);
    else if (this.#depth === 0) this.#recordDepth = token === TokenType.LEFT_BRACKET ? 1 : 0;
    const isRecord = this.#depth === this.#recordDepth && !closes && token !== TokenType.COMMA;
    this.#frame.write(isRecord && opens ? { token: TokenType.NULL, value: null } : info);
    if (!isRecord) return;
    if (opens) this.#start = offset;
    else this.#found.push({ number: (this.#count += 1), parse: () => null });
  }

  #followResponse({ token, value }: ParsedTokenInfo): void {
    if (this.#depth !== 1) return;
    this.#recordDepth = token === TokenType.LEFT_BRACKET && this.#field === 'kvs' ? 2 : undefined;
    if (token === TokenType.STRING) this.#field = value;
    if (token === TokenType.TRUE && this.#field === 'more')
      this.warnings.add('etcd more', 'etcd has more keys than this file holds. Export again without --limit.');
  }

  #cut(start: number, end: number): void {
    const kept = this.#kept.length === 1 ? this.#kept[0]! : Buffer.concat(this.#kept);
    const bytes = kept.subarray(start - this.#keptFrom, end - this.#keptFrom);
    this.#kept = [kept.subarray(end - this.#keptFrom)];
    this.#keptFrom = end;
    this.#parts = 0;
    this.#start = undefined;
    this.#found.push({
      number: (this.#count += 1),
      parse: () => {
        if (!isUtf8(bytes)) throw invalidArgument(NOT_UTF8);
        return parseRecord(bytes.toString());
      },
    });
  }
}
