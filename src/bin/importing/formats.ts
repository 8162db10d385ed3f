/** Detects the format of an import file and starts its reader. Parser libraries are loaded on demand. */
import { invalidArgument } from '../../core/errors.js';
import { linesOf } from '../ndjson.js';
import { parseRecord } from './etcd.js';
import { HEAD_BYTES, openText, type Chunks } from './input.js';
import { checkBlankRun, NOT_UTF8, type Format, type ReadOptions, type SourceRecord, type Warnings } from './records.js';

export interface Source {
  readonly format: Format;
  /** What the number of a record counts. */
  readonly unit: 'Line' | 'Record';
  /** Whether the input holds nothing but white space. */
  readonly isEmpty: boolean;
  readonly records: AsyncIterable<SourceRecord>;
}

/** Opens `bytes` as records. The file name only decides the format if the content does not. */
export async function openSource(
  name: string,
  bytes: Chunks,
  options: ReadOptions,
  warnings: Warnings,
): Promise<Source> {
  const input = await openText(bytes, options.encoding);
  const text = input.head.toString().trimStart();
  const isEmpty = text === '' && input.head.length < HEAD_BYTES;
  if (isEmpty) warnings.add('empty', 'The input is empty.');
  const format = isEmpty ? 'ndjson' : (options.format ?? detect(name, text));
  if (format === 'csv' || format === 'tsv') {
    const { csvRecords } = await import('./csv-reader.js');
    return { format, unit: 'Line', isEmpty, records: csvRecords(input, options, warnings) };
  }
  if (options.types !== undefined && !isEmpty)
    throw invalidArgument(`--types applies to CSV and TSV, but the input is ${format}. Remove the option.`);
  if (format === 'ndjson') return { format, unit: 'Line', isEmpty, records: ndjsonRecords(input.chunks) };
  const { jsonRecords } = await import('./json-reader.js');
  return { format, unit: 'Record', isEmpty, records: jsonRecords(input.chunks, format === 'etcd', warnings) };
}

const ETCD_RESPONSE =
  /^\{\s*("count":\s*"?\d+"?,\s*)?("header":\s*\{[^}]*"raft_term"|"kvs":\s*\[\s*\{[^}]*"mod_revision")/;

function detect(name: string, text: string): Format {
  const extension = /\.(\w+)(\.gz)?$/.exec(name.toLowerCase())?.[1];
  if (ETCD_RESPONSE.test(text)) return 'etcd';
  if (/^\[\s*[{\]]/.test(text)) return 'json';
  // Objects that span lines, as jq prints them, or that are separated by something other than LF.
  if (/^\{\s*\n|^\{[^\n]*\}[ \t]*\r[ \t\r]*\{/.test(text)) return 'json';
  if (/^\{\s*"/.test(text)) return 'ndjson';
  if (extension === 'csv' || extension === 'tsv') return extension;
  if (text.startsWith('[')) return 'json';
  const isNdjson = text === '' || extension === 'ndjson' || extension === 'jsonl' || /^\{/m.test(text);
  if (isNdjson) return 'ndjson';
  return extension === 'json' || /^\[\s*\{/m.test(text) ? 'json' : 'csv';
}

async function* ndjsonRecords(chunks: Chunks): AsyncGenerator<SourceRecord> {
  let last = 0;
  for await (const { number, text } of linesOf(chunks)) {
    if (text?.trim() === '') {
      checkBlankRun(number, last);
      continue;
    }
    last = number;
    yield {
      number,
      parse: () => {
        if (text === undefined) throw invalidArgument(NOT_UTF8);
        return parseRecord(text);
      },
    };
  }
}
