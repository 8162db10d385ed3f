/**
 * Parses dates that mean the same instant on every machine. `new Date` alone would guess at 04/03/2024, turn 30
 * February into March, and use the machine's time zone.
 */
/* oxlint-disable no-restricted-globals -- Dates are data here; this file never reads the clock. */

const MONTHS = 'january february march april may june july august september october november december'.split(' ');
/** Offsets in hours. RFC 5322 defines these names for mail; in other forms, CST may as well be the time of China. */
const MAIL_ZONES = new Map(Object.entries({ edt: -4, est: -5, cdt: -5, cst: -6, mdt: -6, mst: -7, pdt: -7, pst: -8 }));

const WEEKDAY = '(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]{0,6},? )?';
const YEAR = String.raw`(?<year>\d{4}|[+-]\d{6})`;
const MONTH_NAME = '(?<month>[a-z]{3,9})';
const DAY = String.raw`(?<day>\d\d?)`;
const TIME = String.raw`(?<hour>\d\d?)(?<rest>:\d\d(?::\d\d(?:[.,]\d+)?)?)(?: ?(?<half>am|pm))?`;
/** JavaScript and Go print the name of the zone after its offset. */
const OFFSET = String.raw`(?:utc|gmt)?(?<sign>[+-])(?<hours>[01]\d|2[0-3])(?::?(?<minutes>[0-5]\d)(?::(?<seconds>[0-5]\d))?)?(?: \([^()]*\)| [a-z]{3,5})?`;
const ZONE = `(?: ?(?<zone>z|utc?|gmt|${OFFSET}))?`;

const DATE_FORMATS = [
  // 2024-03-04
  String.raw`${YEAR}(?:-(?<month>\d\d)(?:-(?<day>\d\d))?)?`,
  // 2024-03-04T10:00:00Z, 2024-03-04 10:00:00+00
  String.raw`${YEAR}[-/](?<month>\d\d?)[-/]${DAY}[t ]${TIME}${ZONE}`,
  // Mon, 04 Mar 2024 10:00:00 GMT
  `${WEEKDAY}${DAY}[ -]${MONTH_NAME}[ -]${YEAR},? ${TIME}(?:${ZONE}| (?<mailZone>[ecmp][sd]t))`,
  // Mon Mar 04 2024 11:00:00 GMT+0100 (Central European Standard Time)
  `${WEEKDAY}${MONTH_NAME} ${DAY},? ${YEAR},? ${TIME}${ZONE}`,
  // Mon Mar 4 10:00:00 UTC 2024
  `${WEEKDAY}${MONTH_NAME} ${DAY} ${TIME}${ZONE} ${YEAR}`,
  // Mon Mar 4 11:00:00 2024 +0100
  `${WEEKDAY}${MONTH_NAME} ${DAY} ${TIME} ${YEAR}${ZONE}`,
].map((form) => new RegExp(`^${form}$`));

const LENGTH_MAX = 200;

type DateParts = Readonly<Record<string, string | undefined>>;

/**
 * Returns the date, and whether the text has a time without a zone, which is read as UTC. Undefined if it is invalid.
 */
export function parseDate(text: string): { readonly date: Date; readonly lacksZone: boolean } | undefined {
  if (text.length > LENGTH_MAX) return undefined;
  const normalized = text.trim().replace(/\s+/g, ' ').toLowerCase();
  for (const form of DATE_FORMATS) {
    const parts: DateParts | undefined = form.exec(normalized)?.groups;
    if (parts === undefined) continue;
    const date = new Date(midnightMs(parts) + timeOfDayMs(parts) - offsetMs(parts));
    const lacksZone = parts.hour !== undefined && (parts.zone ?? parts.mailZone) === undefined;
    return Number.isNaN(date.getTime()) ? undefined : { date, lacksZone };
  }
  return undefined;
}

function midnightMs({ year, month = '1', day = '1' }: DateParts): number {
  const monthIndex = /\d/.test(month) ? Number(month) - 1 : MONTHS.findIndex((name) => name.startsWith(month));
  const date = new Date(0);
  date.setUTCFullYear(Number(year), monthIndex, Number(day));
  return year !== '-000000' && date.getUTCMonth() === monthIndex ? date.getTime() : NaN;
}

function timeOfDayMs({ hour = '0', rest = ':00', half }: DateParts): number {
  if (half !== undefined && Number(hour) > 12) return NaN;
  const hours = half === undefined ? hour : String((Number(hour) % 12) + (half === 'pm' ? 12 : 0));
  // V8 drops the leading zeros of a fraction that has more than nine digits.
  return Date.parse(`1970-01-01T${hours.padStart(2, '0')}${rest.replace(/[.,](\d{1,3})\d*/, '.$1')}Z`);
}

function offsetMs({ mailZone, sign, hours = '0', minutes = '0', seconds = '0' }: DateParts): number {
  if (mailZone !== undefined) return MAIL_ZONES.get(mailZone)! * 3_600_000;
  return (sign === '-' ? -1_000 : 1_000) * (Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds));
}
