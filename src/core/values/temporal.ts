/** Converts Temporal objects to and from the parts that the stored format and the JSON form hold. */

/**
 * The text of each type, without a calendar. `from` also accepts text with further parts, such as a time for a date,
 * and drops them. The order of the types is part of the stored format.
 */
const TEXT_BY_TYPE = {
  Instant: /^[^[]+$/,
  ZonedDateTime: /]$/,
  PlainDate: /^[+-]?\d+-\d\d-\d\d$/,
  PlainTime: /^[\d:.]+$/,
  PlainDateTime: /^[+-]?\d+-\d\d-\d\d(?:[T ][\d:.]+)?$/,
  PlainYearMonth: /^[+-]?\d{4,}-\d\d$/,
  PlainMonthDay: /^\d\d-\d\d$/,
  Duration: /^[+-]?P/,
};
type TemporalType = keyof typeof TEXT_BY_TYPE;
export const TEMPORAL_TYPES = Object.keys(TEXT_BY_TYPE) as readonly TemporalType[];

/** The text of a duration adds these up, so that 1,500 milliseconds would read back as 1 second and 500 milliseconds. */
const SECOND_UNITS = ['seconds', 'milliseconds', 'microseconds', 'nanoseconds'] as const;
type SecondUnits = Record<(typeof SECOND_UNITS)[number], number>;

/** `units` holds the SECOND_UNITS of a duration whose text does not determine them. */
export type TemporalParts = readonly [type: TemporalType, text: string, units?: readonly number[]];

/** The members that this file uses, of all Temporal types together. */
interface TemporalObject extends SecondUnits {
  readonly offset: string;
  toJSON(): string;
  with(units: object): TemporalObject;
}
type TemporalClasses = Record<TemporalType, { from(text: string, options: object): TemporalObject }>;

/** Returns the parts of a Temporal object of any realm or polyfill, or undefined for another object. */
export function temporalParts(value: object): TemporalParts | undefined {
  const tag: unknown = Reflect.get(value, Symbol.toStringTag);
  const type = tag === undefined ? undefined : TEMPORAL_TYPES.find((name) => tag === `Temporal.${name}`);
  if (type === undefined) return undefined;
  const temporal = value as TemporalObject;
  const text = temporal.toJSON();
  // toJSON rounds the offset to minutes, and historical offsets have seconds.
  if (type === 'ZonedDateTime') return [type, text.replace(/[+-]\d\d:\d\d(?=\[)/, temporal.offset)];
  const units = type === 'Duration' ? SECOND_UNITS.map((unit) => temporal[unit]) : [];
  return units.slice(1).some((count) => Math.abs(count) >= 1_000) ? [type, text, units] : [type, text];
}

/** Creates a Temporal object. Throws if the parts are malformed, or if the runtime lacks Temporal. */
export function temporalFrom([name, text, units]: readonly unknown[]): object {
  const type = TEMPORAL_TYPES.find((known) => known === name);
  if (type === undefined || typeof text !== 'string') throw new TypeError('a Temporal type or its text is malformed');
  if (!isTextOf(type, text)) throw new TypeError(`the text is not that of a ${type}`);
  // The offset decides, so that a change to the rules of a time zone leaves the instant as it is.
  const value = temporalClasses()[type].from(text, { offset: 'use' });
  if (units === undefined) return value;
  if (type === 'Duration' && Array.isArray(units) && units.every((count) => typeof count === 'number')) {
    const exact = value.with(Object.fromEntries(SECOND_UNITS.map((unit, index) => [unit, units[index] ?? 0])));
    if (exact.toJSON() === value.toJSON()) return exact;
  }
  throw new TypeError(`the units do not match the text of the ${type}`);
}

function isTextOf(type: TemporalType, text: string): boolean {
  const iso = text.replace(/\[u-ca=[\w-]{1,40}]$/, '');
  // In other calendars, an ISO date identifies a month or a day of the year.
  const isWrittenAsDate = iso !== text && (type === 'PlainYearMonth' || type === 'PlainMonthDay');
  return TEXT_BY_TYPE[isWrittenAsDate ? 'PlainDate' : type].test(iso);
}

/** Throws if the runtime lacks Temporal. */
export function temporalClasses(): TemporalClasses {
  const classes: unknown = Reflect.get(globalThis, 'Temporal');
  if (classes !== undefined) return classes as TemporalClasses;
  throw new TypeError('this runtime has no global Temporal. Use Node.js 26, or install a polyfill globally');
}
