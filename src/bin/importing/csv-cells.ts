/** Converts the cells of a CSV or TSV file to text, or to the type of their column. */
import { isUtf8 } from 'node:buffer';
import { parseDate } from '../../core/values/date-parser.js';
import { invalidArgument, messageOf } from '../../core/errors.js';
import type { Json } from '../../core/values/json-text.js';
import { parseRecord } from './json-record-parser.js';
import { quoted, type CellType, type Quoting, type RecordContext } from './records.js';

/** NULL and the escapes in the text format of PostgreSQL's COPY. */
const POSTGRES_NULL = '\\N';
const ESCAPES: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };

/** Decodes a cell that was read as Latin-1. */
export function decodeCell(cell: string, quoting: Quoting | undefined): string | null {
  if (cell === POSTGRES_NULL && quoting === 'postgres') return null;
  if (cell === POSTGRES_NULL && quoting === undefined)
    throw invalidArgument(
      `it has ${POSTGRES_NULL}. For the text format of COPY, where that is NULL, use --quoting postgres; to keep it as text, use --quoting csv`,
    );
  const text = quoting === 'postgres' ? cell.replace(/\\([0-7]{1,3}|x[\da-fA-F]{1,2}|.)/g, decodeEscape) : cell;
  if (!/[\x80-\xff]/.test(text)) return text;
  const bytes = Buffer.from(text, 'latin1');
  if (!isUtf8(bytes)) throw invalidArgument('its octal or hexadecimal escapes are not UTF-8');
  return bytes.toString();
}

function decodeEscape(_: string, code: string): string {
  const byte = code.startsWith('x') ? parseInt(code.slice(1), 16) : parseInt(code, 8);
  return Number.isNaN(byte) ? (ESCAPES[code] ?? code) : String.fromCharCode(byte % 256);
}

/** Unlike JSON, this allows any sign, and no digits on one side of the point. A leading zero suggests an identifier. */
const DECIMAL = /^([-−+]?)(?=\.?\d)(0|[1-9]\d*)?(?:\.(\d*))?(e[+-]?\d+)?$/i;

const CONVERSIONS: Readonly<Record<CellType, (text: string, context: RecordContext) => Json>> = {
  json: parseRecord,
  number: (text, context) => {
    const [, sign, whole, fraction, exponent = ''] = DECIMAL.exec(text) ?? [];
    const minus = /^[-−]/.test(text) ? '-' : '';
    if (sign !== undefined)
      return parseRecord(`${minus}${whole ?? 0}${fraction ? `.${fraction}` : ''}${exponent}`, {
        ...context,
        isForeign: true,
      });
    if (/^nan$/i.test(text)) return { $number: 'NaN' };
    if (/^[-−+]?inf(inity)?$/i.test(text)) return { $number: `${minus}Infinity` };
    throw invalidArgument('write a number like -1234.5, without grouping, units or leading zeros');
  },
  boolean: (text) => {
    if (/^(t|true|y|yes|on|1)$/i.test(text)) return true;
    if (/^(f|false|n|no|off|0)$/i.test(text)) return false;
    throw invalidArgument('write true or false, t or f, yes or no, or 1 or 0');
  },
  date: (text) => dateOf(text, false),
  utc: (text) => dateOf(text, true),
  instant: (text) => instantOf(text, false),
  utc_instant: (text) => instantOf(text, true),
};

function dateOf(text: string, assumesUtc: boolean): Json {
  const { iso, finerDigits } = parseTime(text, assumesUtc);
  if (finerDigits === '') return { $date: iso };
  const type = assumesUtc ? 'utc_instant' : 'instant';
  throw invalidArgument(`a Date holds only whole milliseconds. To keep all digits, use the type ${type}`);
}

function instantOf(text: string, assumesUtc: boolean): Json {
  const { iso, finerDigits } = parseTime(text, assumesUtc);
  if (finerDigits.length > 6) throw invalidArgument('an instant holds only whole nanoseconds. Keep the column as text');
  return { $date: ['Instant', iso.replace('Z', `${finerDigits}Z`)] };
}

/** Returns the time in whole milliseconds, and the significant digits that follow them. */
function parseTime(text: string, assumesUtc: boolean): { readonly iso: string; readonly finerDigits: string } {
  const parsed = parseDate(text);
  if (parsed === undefined) throw invalidArgument('write an ISO 8601 date such as 2024-03-04 or 2024-03-04T15:30:00Z');
  if (parsed.lacksZone && !assumesUtc)
    throw invalidArgument(
      'add a time zone such as Z or +01:00 or, if the times are in UTC, use the type utc or utc_instant',
    );
  return { iso: parsed.date.toISOString(), finerDigits: /:\d\d[.,]\d{3}(\d*[1-9])/.exec(text)?.[1] ?? '' };
}

export function convertCell(text: string, type: CellType, column: string, context: RecordContext): Json {
  try {
    return text === '' ? null : CONVERSIONS[type](text, context);
  } catch (error) {
    throw invalidArgument(`the ${type} column ${quoted(column)} holds ${quoted(text)}: ${messageOf(error)}`, error);
  }
}
