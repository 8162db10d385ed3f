/** Converts values to editable text and back, without changing their type or content. */
import { isUtf8 } from 'node:buffer';
import { DecodeBudget } from '../../core/values/decode-budget.js';
import { invalidArgument, messageOf, withoutFinalPeriod } from '../../core/errors.js';
import { JsonSizeBudget, toExactJson, valueFromJsonText } from '../../core/values/json-value.js';
import type { ValueText } from './key-api.js';

const PREVIEW_LENGTH = 200;
/**
 * Maximum size of the JSON generated for one preview. Lower than the limit for an opened value, because a page of keys
 * needs many previews.
 */
const PREVIEWED_JSON_MAX = 8 * 1024 * 1024;
/** Longer JSON is not indented, because indentation can multiply its size. */
const INDENTED_LENGTH_MAX = 20_000;
/** A text area hides control characters and rewrites carriage returns, so such values are edited as JSON. */
const UNEDITABLE = /[^\P{Cc}\t\n]/u;

export function toValueText(value: unknown): ValueText {
  const { format, text } = compactText(value);
  const isIndented = format === 'json' && text.length <= INDENTED_LENGTH_MAX;
  return { format, text: isIndented ? JSON.stringify(toExactJson(value), null, 2) : text };
}

/** Throws INVALID_ARGUMENT for malformed JSON. */
export function fromValueText({ format, text }: ValueText): unknown {
  if (format !== 'json') return format === 'text' ? text : Buffer.from(text);
  try {
    return valueFromJsonText(text, new DecodeBudget(process));
  } catch (error) {
    throw invalidArgument(
      `The value was not saved: ${withoutFinalPeriod(messageOf(error))}. Correct the JSON, or choose the type "text".`,
      error,
    );
  }
}

/** Returns the start of a value. Never throws, so that one value cannot prevent a page of keys from being listed. */
export function previewOf(value: unknown): string {
  try {
    const { text } = compactText(value, new JsonSizeBudget(PREVIEWED_JSON_MAX));
    return text.length > PREVIEW_LENGTH ? `${text.slice(0, PREVIEW_LENGTH).toWellFormed()}…` : text;
  } catch (error) {
    return `(not shown: ${messageOf(error)})`;
  }
}

function compactText(value: unknown, budget?: JsonSizeBudget): ValueText {
  const text = value instanceof Uint8Array && isUtf8(value) ? Buffer.from(value).toString() : value;
  if (typeof text !== 'string' || UNEDITABLE.test(text))
    return { format: 'json', text: JSON.stringify(toExactJson(value, budget)) };
  return { format: typeof value === 'string' ? 'text' : 'bytes', text };
}
