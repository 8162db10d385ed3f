/** Detects the format of an import file and starts its reader. Parser libraries are loaded on demand. */
import { invalidArgument } from '../../core/errors.js';
import { linesOf } from '../ndjson.js';
import { HEAD_BYTES, type Chunks } from '../peek.js';
import { parseRecord } from './json-record-parser.js';
import { openText } from './input.js';
import { checkBlankLineLimit, type Format, type ReadOptions, type SourceRecord, type Warnings } from './records.js';

export interface Source {
  readonly format: Format;
  /** Whether positions in the input are reported as line numbers or as record numbers. */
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
  const format = isEmpty ? 'ndjson' : (options.format ?? (options.records === undefined ? detect(name, text) : 'json'));
  if (!isEmpty) checkOptions(format, options);
  if (format === 'csv' || format === 'tsv') {
    const { csvRecords } = await import('./csv-reader.js');
    return { format, unit: 'Line', isEmpty, records: csvRecords(input, options, warnings) };
  }
  if (format === 'ndjson') return { format, unit: 'Line', isEmpty, records: ndjsonRecords(input.chunks) };
  const { jsonRecords } = await import('./json-reader.js');
  return { format, unit: 'Record', isEmpty, records: jsonRecords(input.chunks, { ...options, format }) };
}

function checkOptions(format: Format, { types, quoting, headerRow, records, key }: ReadOptions): void {
  const isTable = format === 'csv' || format === 'tsv';
  for (const [flag, value, scope, applies] of [
    ['--types', types, 'CSV and TSV', isTable],
    ['--quoting', quoting, 'CSV and TSV', isTable],
    ['--header-row', headerRow, 'CSV and TSV', isTable],
    ['--records', records, 'the format json', format === 'json'],
    ['--key', key, 'records with fields', format !== 'map'],
  ] as const)
    if (value !== undefined && !applies)
      throw invalidArgument(`${flag} applies to ${scope}, but the input is ${format}. Remove the option.`);
}

/**
 * Whether the text starts with a JSON object that spans several lines. NDJSON with a truncated first line does not
 * count: its following lines are complete objects.
 */
function hasMultiLineObject(text: string): boolean {
  const [first = '', second = '', third = ''] = text.split(/[\r\n]\s*/, 3).map((line) => line.trimEnd());
  if (!first.startsWith('{') || second === '' || isJson(first)) return false;
  if (isJson(second)) return /^[,\]}]/.test(third);
  return /[,:[{]$/.test(first) || /^[,:\]}]/.test(second);
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

const ETCD_RESPONSE =
  /^\{\s*("count":\s*"?\d+"?,\s*)?("header":\s*\{[^}]*"raft_term"|"kvs":\s*\[\s*\{[^}]*"mod_revision")/;

function detect(name: string, text: string): Format {
  const extension = /\.(\w+)(\.gz)?$/.exec(name.toLowerCase())?.[1];
  if (ETCD_RESPONSE.test(text)) return 'etcd';
  if (/^\[\s*[{\]]/.test(text)) return 'json';
  // Objects that span lines, as jq prints them, or that are separated by something other than LF.
  if (/^\{\s*\n|^\{[^\n]*\}[ \t]*\r[ \t\r]*\{/.test(text)) return 'json';
  if (hasMultiLineObject(text)) return 'json';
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
    if (text.trim() === '') {
      checkBlankLineLimit(number, last);
      continue;
    }
    last = number;
    yield { number, parse: (context) => parseRecord(text, context) };
  }
}
